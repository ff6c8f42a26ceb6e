# SPDX-License-Identifier: MPL-2.0
"""sends.py FOLDER...: the "Sends:" in the heads of one actor's sources against the messages that they make.

Prints the differences. Reads text: a message is made where its name is followed by braces, or by a
variable's name."""

import re
import sys
from pathlib import Path

catalog = Path("messages/catalog.hpp").read_text()
MESSAGES = set(re.findall(r"\w+", " ".join(re.findall(r"Messages =\s*Messages<([^>]+)>", catalog))))

text = "".join(file.read_text() for folder in sys.argv[1:] for file in sorted(Path(folder).rglob("*.?pp")))
if "BodyTransfer" in text:  # The replicator and the gateway share this class, which makes their pieces.
    text += Path("actors/body_transfer.cpp").read_text()
heads = " ".join(re.findall(r"Sends: (.*?)\.\s", text, re.S))
code = re.sub(r'//.*|"[^"\n]*"', "", text)
taken = set(re.findall(r"\w+", re.search(r"Inbox =\s*Messages<([^>]+)>", code)[1]))

said = MESSAGES & set(re.findall(r"\w+", heads))
made = MESSAGES & set(re.findall(r"(?<!::)\b(\w+)>?(?=\{| \w+ ?[;{=(])", code))
for name in sorted(said - made):
    print(f"a head says that {name} is sent, and no source makes it")
for name in sorted(made - said - taken):
    print(f"a source makes {name}, and no head says that it is sent")

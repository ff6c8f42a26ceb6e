# SPDX-License-Identifier: MPL-2.0
"""Plays launch/Dockerfile and launch/compose.yaml without Docker, with systemd-nspawn.

usage: containers.py build|image|compose WORK
  build, image   make the Dockerfile's first or second stage in WORK/build or WORK/image
  compose        runs the services in WORK/image; call it in a network namespace of its own

WORK/bare is the Debian that stands for the base image, and WORK/source the context. This machine
stands for micromamba's image.
Owns: what these two files mean, as far as they use Docker. Must not know: the packages' files.
"""

import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import sys
import time

import yaml

STEP, WORK = sys.argv[1], pathlib.Path(sys.argv[2]).resolve()
NSPAWN = ["systemd-nspawn", "--quiet", "--register=no", "--keep-unit", "--console=pipe"]
PASSED_ON = [f"--setenv={name}={os.environ[name]}"
             for name in ("DEB_BUILD_OPTIONS", "RAFTBUS_SIM") if name in os.environ]


def stages():
    """The Dockerfile's instructions as (word, rest), stage by stage."""
    found = []
    for line in (WORK / "source/launch/Dockerfile").read_text().replace("\\\n", "").splitlines():
        if line.startswith("FROM "):
            found.append([])
        elif line and not line.startswith("#"):
            found[-1].append(tuple(line.split(maxsplit=1)))
    return found


def files_of(origin, pattern):
    """The files that COPY takes from the context, from a stage or from micromamba's image."""
    if origin.startswith("mambaorg/micromamba:"):
        return [os.path.realpath(shutil.which("micromamba") if pattern == "/bin/micromamba" else pattern)]
    if pattern == ".":
        return [f"{WORK / origin}/."]
    return (WORK / origin).glob(pattern.lstrip("/"))


def make_stage(root, instructions):
    subprocess.run(["cp", "-a", WORK / "bare", root], check=True)
    folder = "/"
    for word, rest in instructions:
        if word == "WORKDIR":
            folder = rest
        elif word == "COPY":
            *origin, pattern, target = rest.split()
            sources = files_of(origin[0].removeprefix("--from=") if origin else "source", pattern)
            target = root / target[1:]
            target.parent.mkdir(parents=True, exist_ok=True)
            subprocess.run(["cp", "-a", *sources, target], check=True)
        elif word == "RUN":  # nspawn would hide /tmp
            subprocess.run([*NSPAWN, *PASSED_ON, "-D", root, f"--chdir={folder}", "sh", "-c", rest],
                           env={**os.environ, "SYSTEMD_NSPAWN_TMPFS_TMP": "0"}, check=True,
                           stdin=subprocess.DEVNULL)


def command_of(service, *words):
    image = dict(stages()[-1])
    command = [*NSPAWN, "--read-only", "-D", WORK / "image", f"--bind-ro={WORK}/hosts:/etc/hosts",
               f"--user={service.get('user', image['USER'])}", "--tmpfs=/volumes"]
    for volume in service["volumes"]:
        (WORK / "volumes" / volume.split(":")[0]).mkdir(parents=True, exist_ok=True)
        command.append(f"--bind={WORK}/volumes/{volume}")
    command += [f"--setenv={name}={value}" for name, value in service.get("environment", {}).items()]
    words = [word.replace("$$", "$") for word in words or service["command"]]
    return [*command, "--", *service.get("entrypoint", json.loads(image["ENTRYPOINT"])), *words]


def compose():
    services = yaml.safe_load((WORK / "source/launch/compose.yaml").read_text())["services"]
    nodes = [name for name, service in services.items() if "ports" in service]
    (WORK / "hosts").write_text("".join(f"127.0.0.{i} {name}\n" for i, name in enumerate(nodes, 2)))
    (WORK / "image/volumes").mkdir(exist_ok=True)
    (WORK / "image/etc/hosts").touch()  # The read-only image needs a mount point, which debootstrap omits.
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)

    def cli(*words):
        return subprocess.check_output(command_of(services["cli"], *words), text=True)

    def wait_until_ready():
        deadline = time.monotonic() + 60
        while subprocess.run(command_of(services["cli"], "check", "ready"), check=False).returncode:
            assert time.monotonic() < deadline, "the nodes have not become ready"

    for start in "first", "second":
        subprocess.run(command_of(services["keys"]), check=True)
        with contextlib.ExitStack() as running:
            for name in nodes:
                node = running.enter_context(subprocess.Popen(command_of(services[name])))
                running.callback(node.terminate)
            wait_until_ready()
            cli("set", start, "start")
            assert cli("get", "first").strip() == "start"
            assert cli("members").count("voter") == 3


if STEP == "compose":
    compose()
else:
    make_stage(WORK / STEP, stages()[["build", "image"].index(STEP)])

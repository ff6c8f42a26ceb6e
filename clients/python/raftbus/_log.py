# SPDX-License-Identifier: MPL-2.0
"""The library's log.

Owns: the logger. Must not know: what is logged.
"""

import logging

from ._values import printable

_logger = logging.getLogger("raftbus")


def warn(message: str) -> None:
    _logger.warning("%s", printable(message))

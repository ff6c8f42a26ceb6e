# SPDX-License-Identifier: MPL-2.0
"""The election timeout of the tests' nodes.

A busy machine stalls a node for longer than the product's default timeout, and the leader that a test
remembers would change. So the tests' nodes wait for seconds, unless the test is about timing.
"""

import re
import unittest.mock

ELECTION_TIMEOUT = "2s-3s"
# A test of random faults tolerates any election, and its short pauses must cause some.
FREQUENT_ELECTIONS = ["--election-timeout", "300ms-600ms"]
# A node derives its election timeout from these options, so a test that sets one gets no default.
_TIMING_OPTION = re.compile(r"--(election-timeout|heartbeat|lease-duration|storage-stall|config)(=|$)")

# run.py sets this variable. The benchmarks and soak tests share the harness, and keep the product's defaults.
patient = False


def options_beside(options):
    """Returns the options that the harness adds to those of the test."""
    if not patient or any(_TIMING_OPTION.match(str(word)) for word in options):
        return []
    return ["--election-timeout", ELECTION_TIMEOUT]


def about_timing(test):
    """Decorates a test method or class. CTest runs it alone, and the nodes that its test methods start have
    the product's default timeouts."""
    test = unittest.mock.patch(f"{__name__}.patient", False)(test)
    test.about_timing = True
    return test


def is_about_timing(case):
    method = getattr(case, case.id().rpartition(".")[2], None)
    return hasattr(case, "about_timing") or hasattr(method, "about_timing")

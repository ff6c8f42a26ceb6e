# SPDX-License-Identifier: MPL-2.0
"""The fixture `raftbus_cluster`. pytest finds this module through the package's entry point."""

from collections.abc import Iterator

import pytest

from .testing import Cluster


@pytest.fixture
def raftbus_cluster(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> Iterator[Cluster]:
    """A new raftbus cluster, which clients with default settings use. An indirect parameter is its number of nodes."""
    with Cluster(getattr(request, "param", 1)) as cluster:
        for name, value in cluster.environment.items():
            monkeypatch.setenv(name, value)
        yield cluster

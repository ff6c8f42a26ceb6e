# SPDX-License-Identifier: MPL-2.0
"""A service that keeps a copy of its settings, and prints each new state (docs/start/tutorials/config.md)."""

from collections.abc import Iterator

from raftbus import Error, SyncClient


def settings(client: SyncClient, prefix: str) -> Iterator[dict[bytes, bytes]]:
    """Yields all keys under the prefix, initially and after each change."""
    while True:
        try:
            pages = list(client.pages(prefix))
            copy = {item.key: item.value for page in pages for item in page.items}
            yield dict(copy)
            for change in client.watch(prefix=prefix, after=pages[0].at):
                if change.value is not None:  # a deletion or an expiry has no value
                    copy[change.key] = change.value
                else:
                    del copy[change.key]
                if not change.more:
                    yield dict(copy)
        except Error as error:
            if error.code not in ("COMPACTED", "BAD_REVISION"):
                raise


with SyncClient() as client:
    for current in settings(client, "shop/"):
        print(b" ".join(b"%s=%s" % pair for pair in sorted(current.items())).decode(), flush=True)

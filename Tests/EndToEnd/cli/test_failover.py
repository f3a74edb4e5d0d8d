"""The `holdfast` command with an edge that accepts connections but never responds, as a paused node does."""

import socket
import time

import pytest

from support.cluster import unique


@pytest.mark.parametrize("api", ["files", pytest.param("s3", marks=pytest.mark.long)])
def test_an_upload_leaves_a_silent_edge_within_seconds_and_says_so(ada, cluster, api):
    (ada.home / "folder").mkdir()
    for name in "abcd":
        # Too large to share a batch, so that requests go to both edges.
        (ada.home / "folder" / name).write_bytes(name.encode() * 2_000_000)
    variables, target = ({}, ada.name) if api == "files" else (dict(cluster.env, HOME=""), unique("bucket"))
    with socket.create_server(("127.0.0.1", 0)) as silent:
        address = f"127.0.0.1:{silent.getsockname()[1]}"
        variables["HOLDFAST_EDGES"] = f"http://{address},{cluster.url(0)}"
        began = time.monotonic()
        messages = ada.stderr(0, "put", "folder", f"{target}/folder", **variables)
    assert time.monotonic() - began < 15
    assert f"{address}: timed out" in messages

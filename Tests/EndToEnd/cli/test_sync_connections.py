"""`holdfast sync` on connections that are cut or lost. `BadConnectionTests` has more cases, in virtual time."""

import os
import random

import pytest

from support.cluster import wait_for
from support.flaky_network import FlakyNetwork

MIB = 1 << 20


@pytest.fixture
def network(cluster):
    with FlakyNetwork(cluster.url().removeprefix("http://")) as network:
        yield network


def test_a_large_file_travels_although_every_connection_is_cut(laptop, desktop, network):
    network.connection_bytes = lambda: random.randrange(MIB, 2 * MIB)
    content = os.urandom(9 * MIB)
    (laptop / "film").write_bytes(content)
    for device in laptop, desktop:
        network.forwarded_bytes = 0
        device.sync("--edges", network.url)
        assert network.forwarded_bytes < 3 * len(content)
    assert (desktop / "film").read_bytes() == content


@pytest.mark.long
def test_sync_continues_after_a_change_of_network(laptop, desktop, network):
    network.before(b"HEAD /healthz", lambda: network.before(b"HEAD /healthz", network.lose_connections))
    laptop.start("--edges", network.url)
    wait_for("the connections are lost", lambda: network.lost, 20)
    laptop.save({"up": "sent"})
    desktop.save({"down": "received"})
    for device in desktop.start(), laptop:
        device.wait_for_files({"up": "sent", "down": "received"})

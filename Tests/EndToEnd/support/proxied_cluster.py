"""A cluster whose clients reach it through a round-robin proxy, while its edges are killed one after another."""

import concurrent.futures
import contextlib
import csv
import functools
import itertools
import os
import socket
import threading
import time

from support.cluster import Cluster
from support.proxy import Proxy

# Nodes 1 to 3 hold the data, and are never killed. Clients use only these.
EDGE_NODES = (4, 5, 6)
# The pause between a restart and the next kill.
PAUSE_SECONDS = 2 if os.environ.get("HOLDFAST_TIER") == "long" else 6
SUDDEN_PAUSE_SECONDS = 0.2
# How long a kill waits for the edge's requests to finish, before it spares the edge.
DRAIN_SECONDS = 3


class ControlledProxy(Proxy):
    """HAProxy as shipped, plus listeners for both schemes and its runtime API."""

    def __init__(self, directory):
        super().__init__(directory, "haproxy", tls=False)
        self.https_address = f"127.0.0.1:{self.port + 1}"
        self.control_port = self.port + 2

    def configuration(self, cluster, nodes):
        text = super().configuration(cluster, nodes)
        text = text.replace("\nglobal\n", f"""
global
    nbthread 1
    stats socket 127.0.0.1:{self.control_port} level admin
""")
        # `inter` is also a check's timeout, so one busy second of this machine would take out all edges at once.
        text = text.replace(" inter 1s ", " inter 10s fastinter 1s downinter 1s ")
        # WebSockets and long polls get a backend of their own, because a kill doesn't wait for them.
        text = text.replace("    default_backend nodes\n", f"""\
    bind {self.https_address} ssl crt {self.directory}/public.pem alpn h2,http/1.1
    use_backend streams if {{ hdr(upgrade) -m found }} || {{ url_param(wait) -m found }}
    default_backend nodes
""")
        return text + text[text.index("\nbackend nodes"):].replace("backend nodes", "backend streams")

    def command(self, line):
        with socket.create_connection(("127.0.0.1", self.control_port), timeout=10) as connection:
            connection.sendall(f"{line}\n".encode())
            return b"".join(iter(lambda: connection.recv(1 << 16), b"")).decode()

    def set_state(self, server, state):
        for backend in "nodes", "streams":
            assert not self.command(f"set server {backend}/{server} state {state}").strip()

    def counters(self, name):
        """Maps each server to a column of HAProxy's statistics."""
        rows = csv.DictReader(self.command("show stat nodes 4 -1").removeprefix("# ").splitlines())
        return {row["svname"]: int(row[name]) for row in rows}


class ProxiedCluster(Cluster):
    """Three nodes with the data, and three edges behind HAProxy, which sends each request to the next edge.

    Every few seconds an edge gets SIGKILL, loses all that it had in memory, and is restarted. No proxy can repeat
    a write that was in progress, so the edge is first taken out of rotation, except within `sudden_kills`.
    """

    def __init__(self, directory):
        super().__init__(directory, nodes=3)
        self.proxy = ControlledProxy(directory)
        self.attempt_count = self.kill_count = 0
        self.is_sudden = self.is_stopped = False
        self.wake = threading.Event()
        self.killing = threading.Lock()
        # Edges restart during any test, and must not inherit its variables, such as a shifted clock.
        self.node_env = dict(os.environ)

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            super().__enter__()
            stack.callback(super().__exit__)
            for node in EDGE_NODES:
                self.invite(node, "--roles", "edge")
            self.node_options = self.proxy.node_options
            self.start(*EDGE_NODES)
            self.admin("node", "list")  # Adds the edges to `env`.
            stack.enter_context(self.proxy.serving(self, EDGE_NODES))
            killer = stack.enter_context(concurrent.futures.ThreadPoolExecutor(1)).submit(self.kill_edges)
            stack.callback(self.stop, killer)
            self.stack = stack.pop_all()
        return self

    def __exit__(self, *_):
        self.stack.close()

    def stop(self, killer):
        self.is_stopped = True
        self.wake.set()
        killer.result()
        # A run of a few tests may end before the first kill, or hardly use the proxy.
        if self.attempt_count >= 5 * len(EDGE_NODES):
            self.expect_rotation(0, {})

    def expect_rotation(self, kill_count, served):
        """Fails unless edges were killed and each has served requests, since the counters had these values."""
        assert self.kill_count > kill_count, "no edge was killed"
        now = self.proxy.counters("stot")
        assert len(now) == len(EDGE_NODES) and all(now[server] > served.get(server, 0) for server in now), now

    @functools.cached_property
    def edges(self):
        return [self.setting(node, "edge") for node in EDGE_NODES]

    @functools.cached_property
    def env(self):
        return super().env | {"HOLDFAST_EDGES": self.url(), "AWS_ENDPOINT_URL": self.url()}

    def url(self, edge=0, scheme="http"):
        """The base URL of the proxy, which chooses the edge."""
        return self.proxy.url if scheme == "http" else f"https://{self.proxy.https_address}"

    def wait_at_every_edge(self, what, condition):
        with self.killing:
            super().wait_at_every_edge(what, condition)

    @contextlib.contextmanager
    def sudden_kills(self):
        """Kills edges more often and without warning, so that requests in progress can fail."""
        kill_count, served = self.kill_count, self.proxy.counters("stot")
        self.is_sudden = True
        self.wake.set()
        try:
            yield
        finally:
            with self.killing:
                self.is_sudden = False
        self.expect_rotation(kill_count, served)

    def kill_edges(self):
        for index, node in itertools.cycle(enumerate(EDGE_NODES)):
            self.wake.wait(SUDDEN_PAUSE_SECONDS if self.is_sudden else PAUSE_SECONDS)
            self.wake.clear()
            if self.is_stopped:
                return
            server = f"node{index + 1}"
            self.attempt_count += 1
            with self.killing:
                if self.is_sudden or self.drain(server):
                    self.kill(node)
                    self.kill_count += 1
                    self.start(node)
                self.proxy.set_state(server, "ready")

    def drain(self, server):
        """Takes a server out of rotation, and returns whether its requests have finished in time."""
        self.proxy.set_state(server, "maint")
        deadline = time.monotonic() + DRAIN_SECONDS
        while (is_busy := self.proxy.counters("scur")[server] > 0) and time.monotonic() < deadline:
            time.sleep(0.02)
        return not is_busy

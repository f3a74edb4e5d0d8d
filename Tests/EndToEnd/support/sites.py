"""Network namespaces that are joined by slow networks. It needs root.

The kernel's own TCP runs over them. The lines are TUN devices and a router in Python, because many kernels lack netem.
"""

import contextlib
import ctypes
import fcntl
import heapq
import itertools
import math
import os
import random
import select
import struct
import subprocess
import threading
import time
import urllib.request

from support.cluster import Cluster, wait_for

LIBC = ctypes.CDLL(None, use_errno=True)
CLONE_NEWNET = 0x40000000
TUNSETIFF, IFF_TUN_NO_PI = 0x400454CA, 0x1001


class Line:
    """One direction of a site's line. Like many home routers, it queues for seconds before it drops a packet."""

    QUEUE_SECONDS = 3

    def __init__(self):
        self.bytes_per_second, self.busy_until, self.carried_bytes = math.inf, 0, 0

    def carry(self, size, now):
        """Returns when a packet has passed the line, or None if it is dropped."""
        if self.busy_until > now + self.QUEUE_SECONDS:
            return None
        self.busy_until = max(self.busy_until, now) + size / self.bytes_per_second
        self.carried_bytes += size
        return self.busy_until


class Sites:
    """Sites numbered from 1, each with the address `host(site)`. Use it in a `with` statement."""

    def __init__(self, count, round_trip_seconds):
        self.numbers = range(1, count + 1)
        self.round_trip_seconds, self.loss = round_trip_seconds, 0
        self.up, self.down = ({site: Line() for site in self.numbers} for _ in range(2))
        self.namespaces, self.devices = {}, {}
        self.is_open = True

    @staticmethod
    def host(site):
        return f"10.77.0.{site}"

    def __enter__(self):
        for site in self.numbers:
            with self.returning():
                assert LIBC.unshare(CLONE_NEWNET) == 0, os.strerror(ctypes.get_errno())
                self.namespaces[site] = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
                self.devices[site] = os.open("/dev/net/tun", os.O_RDWR)
                fcntl.ioctl(self.devices[site], TUNSETIFF, struct.pack("16sH22x", b"line", IFF_TUN_NO_PI))
                # Cubic, which most distributions use, fills every queue.
                subprocess.run(["sh", "-ec", f"""
                    ip link set lo up; ip link set line txqueuelen 5000 up; ip address add {self.host(site)}/32 dev line
                    ip route add 10.77.0.0/24 dev line congctl cubic"""], check=True)
        self.router = threading.Thread(target=self.route, daemon=True)
        self.router.start()
        return self

    def __exit__(self, *_):
        self.is_open = False
        self.router.join()
        for descriptor in (*self.namespaces.values(), *self.devices.values()):
            os.close(descriptor)

    @contextlib.contextmanager
    def returning(self):
        with open("/proc/thread-self/ns/net") as before:
            try:
                yield
            finally:
                assert LIBC.setns(before.fileno(), CLONE_NEWNET) == 0

    @contextlib.contextmanager
    def at(self, site):
        """Moves this thread to a site, with the sockets, threads and processes that it creates."""
        with self.returning():
            assert LIBC.setns(self.namespaces[site], CLONE_NEWNET) == 0
            yield

    def limit(self, megabits, *sites):
        """Sets the rate of the lines of some sites, or of all, in both directions."""
        for site in sites or self.numbers:
            self.up[site].bytes_per_second = self.down[site].bytes_per_second = megabits * 125_000

    def route(self):
        sources = {device: site for site, device in self.devices.items()}
        due, order = [], itertools.count()  # (time, order, whether it has passed the downlink, packet)
        while self.is_open:
            wait = min(0.1, max(0, due[0][0] - time.monotonic())) if due else 0.1
            for device in select.select(sources, [], [], wait)[0]:
                packet = os.read(device, 2_000)
                if packet[0] >> 4 == 4 and packet[19] in self.numbers and random.random() >= self.loss:
                    if sent := self.up[sources[device]].carry(len(packet), time.monotonic()):
                        heapq.heappush(due, (sent + self.round_trip_seconds / 2, next(order), False, packet))
            while due and due[0][0] <= time.monotonic():
                when, _, has_arrived, packet = heapq.heappop(due)
                if has_arrived:
                    os.write(self.devices[packet[19]], packet)
                elif arrival := self.down[packet[19]].carry(len(packet), when):
                    heapq.heappush(due, (arrival, next(order), True, packet))


class ClusterAtSites(Cluster):
    """A cluster whose node n runs at site n. Its HTTP and admin ports can be reached only from there."""

    def __init__(self, directory, sites, nodes, node_options=()):
        super().__init__(directory, nodes, node_options)
        self.sites = sites

    def create(self):
        self.admin("init", "--nodes", str(len(self.nodes)), "--host", ",".join(map(self.sites.host, self.nodes)))

    def start(self, *nodes, wait=True):
        for node in nodes:
            with self.sites.at(node):
                super().start(node, wait=False)
        for node in nodes if wait else ():
            with self.sites.at(node):
                wait_for(f"node {node} is ready", lambda: self.is_ready(node), seconds=120)

    def metric(self, name, *nodes):
        """The sum of a metric over some nodes, or over the founders."""
        total = 0
        for node in nodes or self.nodes:
            with self.sites.at(node), urllib.request.urlopen(f"http://{self.setting(node, 'admin')}/metrics") as page:
                total += sum(float(line.split()[-1]) for line in page.read().decode().splitlines()
                             if line.startswith((f"{name} ", f"{name}{{")))
        return total

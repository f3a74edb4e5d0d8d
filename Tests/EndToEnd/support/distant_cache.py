"""A cache node that reaches its cluster through a network with a delay and a limited rate."""

import asyncio
import contextlib
import math
import re
import threading

from support.cluster import Client, Cluster


class DistantNetwork:
    """Forwards TCP connections as a long-distance link would. Use it in a `with` statement.

    Every byte is delayed by half the round trip, and a new connection by a whole one. All connections share the rate.
    A cut is silent: bytes wait until it heals. There is no packet loss and no slow start.
    """

    READ_BYTES = 1 << 18
    # With READ_BYTES, this bounds what one connection has in flight.
    WINDOW_READS = 64

    def __init__(self, round_trip_seconds, bytes_per_second=math.inf):
        self.delay_seconds, self.bytes_per_second = round_trip_seconds / 2, bytes_per_second
        self.sent_bytes = {"up": 0, "down": 0}
        self.busy_until = {"up": 0, "down": 0}
        self.connection_count = 0
        self.is_cut = False

    def __enter__(self):
        self.loop = asyncio.new_event_loop()
        self.servers = []
        self.thread = threading.Thread(target=self.loop.run_forever, daemon=True)
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.call(self.close())
        self.loop.call_soon_threadsafe(self.loop.stop)
        self.thread.join()
        self.loop.close()

    def to(self, target):
        """Returns an address that leads to `target`. Both are `host:port`."""
        self.servers.append(self.call(asyncio.start_server(
            lambda *client: self.serve(*client, target), "127.0.0.1", 0, limit=self.READ_BYTES, backlog=1_024)))
        return "127.0.0.1:%d" % self.servers[-1].sockets[0].getsockname()[1]

    @contextlib.contextmanager
    def cut(self):
        self.is_cut = True
        try:
            yield
        finally:
            self.is_cut = False

    def call(self, coroutine):
        return asyncio.run_coroutine_threadsafe(coroutine, self.loop).result(10)

    async def close(self):
        for server in self.servers:
            server.close()
        tasks = asyncio.all_tasks() - {asyncio.current_task()}
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    async def serve(self, client_reader, client_writer, target):
        self.connection_count += 1
        with contextlib.closing(client_writer), contextlib.suppress(OSError, asyncio.CancelledError):
            await asyncio.sleep(2 * self.delay_seconds)
            reader, writer = await asyncio.open_connection(*target.split(":"), limit=self.READ_BYTES)
            up, down = asyncio.Queue(self.WINDOW_READS), asyncio.Queue(self.WINDOW_READS)
            tasks = [asyncio.create_task(step) for step in (
                self.deliver(up, writer), self.deliver(down, client_writer),
                self.receive(client_reader, up, "up"), self.receive(reader, down, "down"))]
            await asyncio.wait(tasks[:2], return_when=asyncio.FIRST_COMPLETED)
            for task in tasks:
                task.cancel()
            writer.close()

    async def receive(self, reader, queue, direction):
        """Queues what arrives, and then the end of the stream, with the time at which to deliver it."""
        data = True
        while data:
            try:
                data = await reader.read(self.READ_BYTES)
            except OSError:
                data = b""
            self.sent_bytes[direction] += len(data)
            start = max(self.loop.time(), self.busy_until[direction])
            self.busy_until[direction] = start + len(data) / self.bytes_per_second
            await queue.put((self.busy_until[direction] + self.delay_seconds, data))

    async def deliver(self, queue, writer):
        with contextlib.suppress(OSError):
            while True:
                due, data = await queue.get()
                await asyncio.sleep(due - self.loop.time())
                while self.is_cut:
                    await asyncio.sleep(0.02)
                if not data:
                    return
                writer.write(data)
                await writer.drain()


class ClusterWithCache(Cluster):
    """A cluster, and a cache node behind `network` that serves the clients on this machine."""

    def __init__(self, directory, network, nodes=3, node_options=()):
        super().__init__(directory, nodes, node_options)
        self.network, self.cache = network, nodes + 1

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            super().__enter__()
            stack.callback(super().__exit__)
            # Its own host keeps the web app's cookie away from it.
            self.invite(self.cache, "--roles", "cache", host="127.0.0.2")
            self.start(self.cache)
            self.kill(self.cache)
            self.configure("--networks", "127.0.0.0/8")
            path = self.directory / f"node-{self.cache}/identity/node.conf"
            routes = ",".join(f"{node}@{self.network.to(self.setting(node, 'peer'))}" for node in self.nodes)
            path.write_text(f"{path.read_text()}routes = {routes}\n")
            self.start(self.cache)
            self.cache_url = f"http://{self.setting(self.cache, 'edge')}"
            self.wait_until_assigned(self.add_user())
            stack.pop_all()
        return self

    def configure(self, *options):
        self.admin("cache", "set", str(self.cache), *options)

    def wait_until_assigned(self, user):
        user.wait_at_every_edge(
            "the edge names the cache node", lambda api: api.send("GET", "edges")["cache_url"] == self.cache_url)

    def restart_cache(self):
        self.kill(self.cache)
        self.start(self.cache)

    def at_cache(self, url):
        """Returns the same URL at the cache node."""
        return re.sub("^https?://[^/]+", self.cache_url, url)

    def metric(self, name):
        """Returns a metric of the cache node, summed over its labels unless `name` has some."""
        text = Client(self, url=f"http://{self.setting(self.cache, 'admin')}").send("GET", "/metrics").decode()
        return sum(map(float, re.findall(rf"^{re.escape(name)}(?:{{.*}})? (\S+)$", text, re.M)))

"""A TCP proxy in front of an edge, with which a test stalls, cuts, delays or rewrites requests."""

import contextlib
import math
import socket
import threading


class FlakyNetwork:
    """Listens at `address` and forwards to `server` (`host:port`). Use it in a `with` statement.

    After `limit_bytes` from clients, uploads stall until `cut` or `restore`. Small requests still pass.
    """

    def __init__(self, server, limit_bytes=math.inf):
        self.server = server
        self.state = threading.Condition()
        self.left_bytes = limit_bytes
        self.is_cut = False
        self.sockets = []
        self.lost = set()
        self.connection_bytes = lambda: math.inf  # Returns what a new connection carries each way until it is cut.
        self.forwarded_bytes = 0
        self.hooks = {}  # The beginning of a request -> what to run before it is forwarded.
        self.replacements = {}  # Bytes that a client sends -> those that the server gets.
        self.listener = socket.create_server(("127.0.0.1", 0))
        # A client counts buffered bytes as sent, and a large buffer would swallow whole chunks.
        self.listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 16)
        self.address = "127.0.0.1:%d" % self.listener.getsockname()[1]
        self.url = f"http://{self.address}"
        threading.Thread(target=self.accept, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.cut()
        close(self.listener)

    def cut(self):
        """Closes all connections, and new ones as soon as they arrive."""
        with self.state:
            self.is_cut = True
            self.state.notify_all()
            while self.sockets:
                close(self.sockets.pop())

    def restore(self, limit_bytes=math.inf):
        """Forwards traffic again, up to a new limit."""
        with self.state:
            self.is_cut = False
            self.left_bytes = limit_bytes
            self.state.notify_all()

    def lose_connections(self):
        """Drops everything on the open connections without closing them, as a change of network does."""
        self.lost.update(self.sockets)

    def before(self, prefix, action):
        """Holds back the next request that begins with the bytes `prefix` until `action` has run."""
        self.hooks[prefix] = action

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                client, _ = self.listener.accept()
                with self.state:
                    if self.is_cut:
                        close(client)
                        continue
                    server = socket.create_connection(self.server.split(":"))
                    self.sockets += [client, server]
                for arguments in (client, server, self.intercept), (server, client, bytes):
                    threading.Thread(target=self.forward, args=arguments, daemon=True).start()

    def intercept(self, data):
        """Applies hooks, the limit and replacements to bytes from a client."""
        with self.state:
            for prefix in [prefix for prefix in self.hooks if data.startswith(prefix)]:
                self.hooks.pop(prefix)()
            self.state.wait_for(lambda: len(data) <= 1 << 13 or self.left_bytes > 0 or self.is_cut)
            self.left_bytes -= len(data)
        for old, new in self.replacements.items():
            data = data.replace(old, new)
        return data

    def forward(self, source, target, transform):
        left = self.connection_bytes()
        with contextlib.suppress(OSError):
            while left > 0 and (data := source.recv(min(left, 1 << 16))):
                left -= len(data)
                self.forwarded_bytes += len(data)
                if source not in self.lost:
                    target.sendall(transform(data))
        if source not in self.lost:
            close(source)
            close(target)


def close(connection):
    with contextlib.suppress(OSError):
        connection.shutdown(socket.SHUT_RDWR)
    connection.close()

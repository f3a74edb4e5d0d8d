"""Closed-loop HTTP/1.1 clients and WebSocket listeners on one thread, for `files` and `users`.

The generator shares its cores with the server, so it must be cheap: it has one epoll loop, and
parses only the headers that frame a response.

A *task* is a Python generator. It yields a request and gets the response, yields a number to sleep
for that many seconds, or yields a `Listener` to wait for its next message. It reports a wrong
answer by raising `Failure`.
"""

import collections
import contextlib
import itertools
import json
import re
import select
import socket
import ssl
import time

from processes import Failure

TIMEOUT_SECONDS = 120
MAX_RESPONSE_BYTES = 1 << 30
FRAMING = re.compile(rb"\r\n(content-length|transfer-encoding|connection): *([^\r]*)")

# `body` is a view into the client's buffer, and is valid until the task yields again.
Response = collections.namedtuple("Response", "status body")


class Session:
    """Creates the requests of one user."""

    def __init__(self, host, authorization=None):
        self.headers = f"Host: {host}\r\n" + (f"Authorization: {authorization}\r\n" if authorization else "")

    def send(self, method, target, parts=(), headers=""):
        """Sends a body in parts, and returns the response's. Fails unless the status is 2xx."""
        if parts or method != "GET":
            headers += f"Content-Length: {sum(map(len, parts))}\r\n"
        response = yield [f"{method} {target} HTTP/1.1\r\n{self.headers}{headers}\r\n".encode(), *parts]
        if response.status // 100 != 2:
            raise Failure(f"{method} {target}: {response.status} {bytes(response.body[:300])}")
        return response.body

    def call(self, method, target, document=None):
        """Sends and returns JSON."""
        parts = [] if document is None else [json.dumps(document).encode()]
        body = yield from self.send(method, target, parts, "Content-Type: application/json\r\n" if parts else "")
        return json.loads(bytes(body)) if body else None


def retry(make_task, seconds=TIMEOUT_SECONDS):
    """Repeats a task until it succeeds, such as one that depends on background work."""
    deadline, pause = time.monotonic() + seconds, 0.05
    while True:
        try:
            return (yield from make_task())
        except Failure:
            if time.monotonic() > deadline:
                raise
        yield pause
        pause = min(2 * pause, 2)


class Tally:
    """The outcome of a run: the latencies in seconds and the errors, by the tasks' labels."""

    def __init__(self):
        self.latencies = collections.defaultdict(list)
        self.errors = collections.defaultdict(list)
        self.seconds = 0


class TLSStream(ssl.SSLSocket):
    def sendmsg(self, parts):
        """Sends as much of the only part as the socket takes, a record at a time."""
        view, sent = memoryview(parts[0]), 0
        with contextlib.suppress(ssl.SSLWantWriteError):
            while sent < len(view):
                sent += self.send(view[sent:])
        return sent


class Traffic:
    """The event loop, with all connections to one server, whose addresses take turns.

    With `authority`, the file of a certificate to trust, they use TLS.
    """

    def __init__(self, addresses, authority=None):
        self.addresses, self.tls, self.cipher = itertools.cycle(addresses), None, None
        if authority:
            self.tls = ssl.create_default_context(cafile=authority)
            self.tls.sslsocket_class = TLSStream
        # The buffers of finished clients. Growing one to the size of a large file would be much of a short run.
        self.buffers = []
        self.spares = []
        self.epoll = select.epoll()
        self.owners = {}
        self.busy = set()

    def open(self):
        address = next(self.addresses)
        stream = socket.create_connection(address, TIMEOUT_SECONDS)
        stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if self.tls:
            stream = self.tls.wrap_socket(stream, server_hostname=address[0])
            self.cipher = stream.cipher()[0]
        stream.setblocking(False)
        return stream

    def connect_ahead(self, count):
        """Opens connections for the next run, so that their handshakes aren't part of it."""
        self.spares = [self.open() for _ in range(count)]

    def connect(self, owner):
        stream = self.spares.pop() if self.spares else self.open()
        self.owners[stream.fileno()] = owner
        self.epoll.register(stream, select.EPOLLIN)
        return stream

    def close(self, stream):
        del self.owners[stream.fileno()]
        stream.close()

    def run(self, tasks, clients, seconds=float("inf")):
        """Runs (label, task) pairs, `clients` at a time. It starts none after `seconds`."""
        tally, start = Tally(), time.monotonic()
        tasks = iter(tasks)
        for _ in range(clients):
            Client(self, tasks, start + seconds, tally).advance()
        next_tick = 0
        while self.busy:
            self.poll(0.01)
            if (now := time.monotonic()) >= next_tick:
                next_tick = now + 0.01
                for client in [client for client in self.busy if client.deadline <= now]:
                    client.expire()
        tally.seconds = time.monotonic() - start
        while self.spares:
            self.spares.pop().close()
        return tally

    def complete(self, tasks, clients=16):
        """Runs tasks, and returns their results in order. The first failure ends it."""
        results, failures = {}, []

        def keep(index, task):
            try:
                results[index] = yield from task
            except Failure as failure:
                failures.append(failure)

        self.run((("", keep(*pair)) for pair in enumerate(tasks) if not failures), clients)
        if failures:
            raise failures[0]
        return [results[index] for index in range(len(results))]

    def poll(self, seconds):
        for descriptor, events in self.epoll.poll(seconds):
            if owner := self.owners.get(descriptor):
                owner.ready(events)

    def sleep(self, seconds):
        """Waits, while the listeners go on reading."""
        end = time.monotonic() + seconds
        while (left := end - time.monotonic()) > 0:
            self.poll(left)


class Client:
    """Runs one task after another on a keep-alive connection."""

    def __init__(self, traffic, tasks, end, tally):
        self.traffic, self.tasks, self.end, self.tally = traffic, tasks, end, tally
        self.stream = self.task = self.awaited = None
        self.buffer = traffic.buffers.pop() if traffic.buffers else bytearray(64 << 10)
        traffic.busy.add(self)

    def advance(self, value=None, failure=None):
        """Resumes the task with what it waited for, and runs until it or a later one must wait."""
        while True:
            if self.task is None:
                self.began = time.monotonic()
                self.label, self.task = next(self.tasks, (None, None)) if self.began < self.end else (None, None)
                if self.task is None:
                    self.disconnect()
                    self.traffic.buffers.append(self.buffer)
                    return self.traffic.busy.remove(self)
            try:
                self.awaited = self.task.throw(failure) if failure else self.task.send(value)
            except StopIteration:
                self.tally.latencies[self.label].append(time.monotonic() - self.began)
            except Failure as error:
                self.tally.errors[self.label].append(str(error))
            else:
                return self.wait()
            self.task = value = failure = None

    def wait(self):
        self.deadline = time.monotonic() + TIMEOUT_SECONDS
        if isinstance(self.awaited, list):
            # A server that refuses connections has died, and the OSError ends the benchmark.
            self.stream = self.stream or self.traffic.connect(self)
            self.unsent = [b"".join(self.awaited)] if self.traffic.tls else self.awaited
            self.filled, self.status, self.is_blocked = 0, None, False
            self.write()
        elif isinstance(self.awaited, Listener):
            self.awaited.waiters.append(self)
        else:
            self.deadline = time.monotonic() + self.awaited

    def expire(self):
        if isinstance(self.awaited, Listener):
            self.awaited.waiters.remove(self)
        elif not isinstance(self.awaited, list):
            return self.advance()
        self.disconnect()
        self.advance(failure=Failure(f"no answer in {TIMEOUT_SECONDS} s"))

    def disconnect(self):
        if self.stream:
            self.traffic.close(self.stream)
        self.stream = None

    def write(self):
        try:
            sent = self.stream.sendmsg(self.unsent)
        except BlockingIOError:
            sent = 0
        except (ConnectionError, ssl.SSLError):
            sent, self.unsent = 0, []  # Reading finds the server's refusal, or the same error.
        while self.unsent and sent >= len(self.unsent[0]):
            sent -= len(self.unsent.pop(0))
        if self.unsent:
            self.unsent[0] = memoryview(self.unsent[0])[sent:]
        if self.is_blocked != bool(self.unsent):
            self.is_blocked = bool(self.unsent)
            self.traffic.epoll.modify(self.stream, select.EPOLLIN | (select.EPOLLOUT if self.unsent else 0))

    def ready(self, events):
        if not isinstance(self.awaited, list):
            return self.disconnect()  # The server has closed an idle connection.
        if events == select.EPOLLOUT:
            return self.write()
        try:
            # TLS returns one record at a time, and may hold the rest of one, of which epoll says nothing.
            while (body := self.read()) is None and self.traffic.tls:
                pass
        except (BlockingIOError, ssl.SSLWantReadError):
            return
        except (ConnectionError, ssl.SSLError, ValueError) as error:
            self.disconnect()
            return self.advance(failure=Failure(str(error)))
        if body is not None:
            if self.closes or self.unsent:
                self.disconnect()
            self.advance(Response(self.status, body))

    def read(self):
        """Receives more of the response, and returns its body once that is complete."""
        if self.filled == len(self.buffer):
            if self.filled >= MAX_RESPONSE_BYTES:
                raise ValueError("the response is too large")
            self.buffer = self.buffer + bytes(3 * self.filled)
        view = memoryview(self.buffer)
        count = self.stream.recv_into(view[self.filled:])
        if count == 0:
            raise ConnectionError("the server closed the connection")
        self.filled += count
        if self.status is None:
            if (end := self.buffer.find(b"\r\n\r\n", 0, self.filled)) < 0:
                return None
            headers = dict(FRAMING.findall(bytes(view[:end]).lower()))
            self.status, self.offset, self.chunks = int(self.buffer[9:12]), end + 4, []
            self.closes = headers.get(b"connection") == b"close"
            self.length = None if b"transfer-encoding" in headers else int(headers.get(b"content-length", 0))
        if self.length is not None:
            return view[self.offset:self.filled] if self.filled >= self.offset + self.length else None
        while (end := self.buffer.find(b"\r\n", self.offset, self.filled)) >= 0:
            size = int(self.buffer[self.offset:end], 16)
            if end + 2 + size + 2 > self.filled:
                break
            if size == 0:
                return memoryview(b"".join(self.chunks))
            self.chunks.append(view[end + 2:end + 2 + size])
            self.offset = end + 2 + size + 2
        return None


class Listener:
    """A WebSocket (RFC 6455) on which Holdfast reports changes. `changed` collects their folders' IDs."""

    def __init__(self, traffic, session):
        self.traffic, self.received, self.changed, self.waiters = traffic, b"", set(), []
        self.status = None
        self.stream = traffic.connect(self)
        self.stream.sendall(
            f"GET /v1/notifications?account=true HTTP/1.1\r\n{session.headers}Connection: Upgrade\r\nUpgrade: websocket\r\n"
            "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n".encode())

    @classmethod
    def open(cls, traffic, session):
        """A task that returns a new listener."""
        listener = cls(traffic, session)
        while listener.status is None and listener.stream:
            yield listener
        if listener.status != 101:
            listener.close()
            raise Failure(f"a listener got status {listener.status}: {listener.received[:300]}")
        return listener

    def ready(self, _):
        try:
            received = self.stream.recv(65_536)
            self.received += received
            self.parse()
        except BlockingIOError:
            return
        except ConnectionError:
            received = b""
        if not received:
            self.close()
        waiters, self.waiters = self.waiters, []
        for client in waiters:
            client.advance()

    def parse(self):
        if self.status is None and b"\r\n\r\n" in self.received:
            self.status, self.received = int(self.received[9:12]), self.received.partition(b"\r\n\r\n")[2]
        while self.status == 101 and len(self.received) >= 2:
            # No message is so long that its length takes eight bytes.
            kind, start, size = self.received[0] & 15, 2, self.received[1]
            if size == 126:
                start, size = 4, int.from_bytes(self.received[2:4])
            if len(self.received) < start + size:
                return
            payload, self.received = self.received[start:start + size], self.received[start + size:]
            if kind == 1:
                self.changed.add(json.loads(payload)["id"])
            elif kind == 9:  # A ping gets a pong, with a mask of zeros.
                self.stream.send(bytes([0x8A, 0x80 | size, 0, 0, 0, 0]) + payload)

    def close(self):
        if self.stream:
            self.traffic.close(self.stream)
        self.stream = None

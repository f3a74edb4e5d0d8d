"""A connection to an edge that a test can break, for the scripts of this folder."""

import socket
import threading


class WeakLine:
    """Carries a number of bytes to a server. Then everything stands still until it is cut or mended."""

    def __init__(self, server, limit_bytes):
        self.server = server
        self.state = threading.Condition()
        self.left_bytes = limit_bytes
        self.is_cut = False
        self.sockets = []
        self.traps = {}
        self.replacements = {}  # Bytes that a client sends -> those that the server gets.
        self.listener = socket.create_server(("127.0.0.1", 0))
        # What the system keeps for the server counts as sent for the client. Large buffers would take whole chunks.
        self.listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 16)
        self.address = "127.0.0.1:%d" % self.listener.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def cut(self):
        """Ends all connections, and new ones at once."""
        with self.state:
            self.is_cut = True
            self.state.notify_all()
            for end in self.sockets:
                close(end)
            self.sockets.clear()

    def mend(self, limit_bytes):
        with self.state:
            self.is_cut = False
            self.left_bytes = limit_bytes
            self.state.notify_all()

    def before(self, start, action):
        """Holds back the next request that begins with these bytes, until an action is done."""
        self.traps[start] = action

    def accept(self):
        while True:
            client, _ = self.listener.accept()
            with self.state:
                if self.is_cut:
                    close(client)
                    continue
                host, port = self.server.split(":")
                server = socket.create_connection((host, int(port)))
                self.sockets += [client, server]
            for source, target, counts in ((client, server, True), (server, client, False)):
                threading.Thread(target=self.carry, args=(source, target, counts), daemon=True).start()

    def carry(self, source, target, counts):
        try:
            while some := source.recv(1 << 16):
                with self.state:
                    for start in [start for start in self.traps if some.startswith(start)]:
                        self.traps.pop(start)()
                    # Small requests always pass.
                    while counts and len(some) > 1 << 13 and self.left_bytes <= 0 and not self.is_cut:
                        self.state.wait()
                    self.left_bytes -= len(some) if counts else 0
                for old, new in self.replacements.items() if counts else ():
                    some = some.replace(old, new)
                target.sendall(some)
        except OSError:
            pass
        close(source)
        close(target)


def close(end):
    try:
        end.shutdown(socket.SHUT_RDWR)
    except OSError:
        pass
    end.close()

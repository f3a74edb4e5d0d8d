"""pycrdt, which is built on Yrs and shares no code with Yjs, edits with a browser by ops/design/editing.md."""

import base64
import contextlib
import json
import secrets
import statistics
import time

import pycrdt
import pytest
from playwright.sync_api import expect
from websockets.exceptions import ConnectionClosed
from websockets.sync.client import connect

from web.editing import SharedFile, write

TO_ALL = 0
HELLO, WELCOME, UPDATE = 0, 1, 2
RESET, MAX_RESETS = 1012, 3
MAX_PIECE_BYTES = 16_384 - 6


class Peer:
    """Continues from the state that a browser has saved."""

    def __init__(self, user, file, sockets):
        self.user, self.path, self.resets = user, f"files/{file.id}/text", 0
        self.url, self.sockets = f"ws://{user.edge}/v1/files/{file.id}/relay", sockets
        state = base64.b64decode(user.send("GET", self.path)["state"])
        self.epoch, self.doc = state[:16], pycrdt.Doc()
        self.text = self.doc.get("text", type=pycrdt.Text)
        self.doc.apply_update(state[16:])
        self.join()

    def join(self):
        self.socket = self.sockets.enter_context(
            connect(self.url, proxy=None, additional_headers={"Authorization": f"Bearer {self.user.token}"}))
        self.members = json.loads(self.socket.recv(20))["members"]
        self.send(HELLO, self.doc.get_state())

    def receive(self, seconds=20):
        """Returns a frame, or None after a reset, as when a new cluster moves its leaders."""
        try:
            return self.socket.recv(seconds)
        except ConnectionClosed as error:
            self.resets += 1
            if not error.rcvd or error.rcvd.code != RESET or self.resets > MAX_RESETS:
                raise
            self.join()
            return None

    def send(self, kind, body):
        message = bytes([kind]) + self.epoch + body
        newest = max(member["id"] for member in self.members).to_bytes(4, "big")
        for start in range(0, len(message), MAX_PIECE_BYTES):
            end = start + MAX_PIECE_BYTES
            with contextlib.suppress(ConnectionClosed):  # The next `receive` reports it.
                self.socket.send(bytes([TO_ALL]) + newest + bytes([end < len(message)]) + message[start:end])

    def receive_until(self, condition):
        """There is only one other member, so pieces of different messages can't mix."""
        message, end = b"", time.monotonic() + 60
        while message or not condition():
            assert time.monotonic() < end
            frame = self.receive()
            if frame is None:
                message = b""
            elif isinstance(frame, str):
                self.members = json.loads(frame)["members"]
            else:
                message += frame[6:]
                if not frame[5]:
                    self.handle(message[0], message[1:17], message[17:])
                    message = b""

    def poll(self):
        """Handles the messages that have arrived, each of which must fit in one frame."""
        with contextlib.suppress(TimeoutError):
            while frame := self.receive(0):
                if isinstance(frame, str):
                    self.members = json.loads(frame)["members"]
                else:
                    self.handle(frame[6], frame[7:23], frame[23:])

    def handle(self, kind, epoch, body):
        assert epoch == self.epoch
        if kind == UPDATE:
            self.doc.apply_update(body)
        if kind in (HELLO, WELCOME):
            self.send(UPDATE, self.doc.get_update(body))
        if kind == HELLO:
            self.send(WELCOME, self.doc.get_state())

    def append(self, text):
        before = self.doc.get_state()
        self.text += text
        self.send(UPDATE, self.doc.get_update(before))

    def save(self):
        content, etag = str(self.text).encode(), self.user.send("GET", self.path)["etag"]
        save_id = self.epoch[:4].decode() + secrets.token_hex(6)
        self.user.send("PUT", f"{self.path}?size={len(content)}&save_id={save_id}",
                       content + self.epoch + self.doc.get_update(), If_Match=etag, Content_Type="application/octet-stream")


def test_pycrdt_exchanges_edits_with_a_browser_and_saves_for_the_next_one(own_cluster, sign_in):
    # The shared cluster restarts its edges, and this peer knows only one.
    file = SharedFile(own_cluster, sign_in, b"seed", "plan.txt")
    ada, user = file.edit(0), file.invite()
    write(ada, "one ")
    file.expect_everywhere("one seed", ada)
    with contextlib.ExitStack() as sockets:
        peer = Peer(user, file, sockets)
        expect(ada.page.locator(".editor .names")).to_contain_text(user.name)
        long = "😀 é\n" * 5_000
        ada.page.keyboard.insert_text(long)
        peer.receive_until(lambda: str(peer.text) == f"one {long}seed")
        peer.append(f" 🐍{long}")
        peer.receive_until(lambda: "🐍".encode() in file.content)
        file.expect_everywhere(f"one {long}seed 🐍{long}", ada)
        ada.key("Escape")
        expect(ada.field("Text")).to_have_count(0)
        peer.append("end")
        peer.save()
        bob = file.edit(1)
        write(bob, "two ")
        peer.receive_until(lambda: str(peer.text) == f"two one {long}seed 🐍{long}end")
        file.expect_everywhere(str(peer.text), bob)


@pytest.mark.long
def test_ten_peers_at_five_edges_get_keys_within_100_ms(own_cluster, sign_in):
    """Each types five characters a second. Unlike ten browsers, they leave the processors to the cluster."""
    file = SharedFile(own_cluster, sign_in, b"", "plan.txt")
    ada, users = file.edit(0), [file.invite().at(edge) for edge in [*range(5)] * 2]
    write(ada, ">")
    file.expect_everywhere(">", ada)
    ada.key("Escape")
    expect(ada.field("Text")).to_have_count(0)
    with contextlib.ExitStack() as sockets:
        peers = [Peer(user, file, sockets) for user in users]
        keys, sent, delays = [chr(0x4E00 + key) for key in range(1_000)], {}, []
        seen, start = [{">"} for _ in peers], time.monotonic() + 2
        while len(delays) < 9 * len(keys):
            assert time.monotonic() < start + 120
            while len(sent) < len(keys) and time.monotonic() >= start + len(sent) / 50:
                key, typist = keys[len(sent)], len(sent) % 10
                sent[key] = time.monotonic()
                seen[typist].add(key)
                peers[typist].append(key)
            for peer, known in zip(peers, seen, strict=True):
                peer.poll()
                if fresh := set(str(peer.text)) - known:
                    delays += [time.monotonic() - sent[key] for key in fresh]
                    known |= fresh
            time.sleep(0.002)
        assert len({str(peer.text) for peer in peers}) == 1
    print(f"median latency: {1000 * statistics.median(delays):.0f} ms")
    assert statistics.median(delays) <= 0.1

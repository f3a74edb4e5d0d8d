"""pycrdt, which is built on Yrs and shares no code with Yjs, edits with a browser by ops/design/editing.md."""

import base64
import json
import secrets

import pycrdt
from playwright.sync_api import expect
from websockets.sync.client import connect

from web.editing import SharedFile, write

TO_ALL = 0
HELLO, UPDATE = 0, 2
MAX_PIECE_BYTES = 16_384 - 6


class Peer:
    """Continues from the state that a browser has saved."""

    def __init__(self, user, file, socket):
        self.user, self.path, self.socket = user, f"files/{file.id}/text", socket
        self.members = json.loads(socket.recv(20))["members"]
        state = base64.b64decode(user.send("GET", self.path)["state"])
        self.epoch, self.doc = state[:16], pycrdt.Doc()
        self.text = self.doc.get("text", type=pycrdt.Text)
        self.doc.apply_update(state[16:])
        self.send(HELLO, self.doc.get_state())

    def send(self, kind, body):
        message = bytes([kind]) + self.epoch + body
        newest = max(member["id"] for member in self.members).to_bytes(4, "big")
        for start in range(0, len(message), MAX_PIECE_BYTES):
            end = start + MAX_PIECE_BYTES
            self.socket.send(bytes([TO_ALL]) + newest + bytes([end < len(message)]) + message[start:end])

    def receive_until(self, text):
        """There is only one other member, so pieces of different messages can't mix."""
        message = b""
        while str(self.text) != text:
            frame = self.socket.recv(20)
            if isinstance(frame, str):
                self.members = json.loads(frame)["members"]
                continue
            message += frame[6:]
            if not frame[5]:
                assert message[1:17] == self.epoch
                if message[0] == UPDATE:
                    self.doc.apply_update(message[17:])
                message = b""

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
    # The shared cluster restarts its edges, and this peer doesn't reconnect.
    file = SharedFile(own_cluster, sign_in, b"seed", "plan.txt")
    ada, user = file.edit(0), file.invite()
    write(ada, "one ")
    file.expect_everywhere("one seed", ada)
    with connect(f"ws://{user.edge}/v1/files/{file.id}/relay", proxy=None,
                 additional_headers={"Authorization": f"Bearer {user.token}"}) as socket:
        peer = Peer(user, file, socket)
        expect(ada.page.locator(".editor .names")).to_contain_text(user.name)
        long = "😀 é\n" * 5_000
        ada.page.keyboard.insert_text(long)
        peer.receive_until(f"one {long}seed")
        peer.append(f" 🐍{long}")
        file.expect_everywhere(f"one {long}seed 🐍{long}", ada)
        ada.key("Escape")
        expect(ada.field("Text")).to_have_count(0)
        peer.append("end")
        peer.save()
        bob = file.edit(1)
        write(bob, "two ")
        peer.receive_until(f"two one {long}seed 🐍{long}end")
        file.expect_everywhere(str(peer.text), bob)

"""A real SMTP server on loopback: aiosmtpd, with a certificate from an authority of its own."""

import asyncio
import email
import email.policy
import re
import socket
import ssl
import subprocess
import time

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult

from support.cluster import wait_for


class MailServer:
    """Requires TLS and a password, and rejects recipients named `unknown`.

    `encryption` is `starttls`, `tls` or None. Each message has the attributes `recipients`, `greeting` and `time`.
    `refusals` and `delays` map the commands `RCPT`, `DATA` and `QUIT` to a reply, and to the seconds before one.
    """

    def __init__(self, directory, encryption="starttls", name="localhost", address="127.0.0.1"):
        directory.mkdir()
        self.ca, self.encryption, self.messages = directory / "certificate.pem", encryption, []
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                        "-subj", f"/CN={directory.name}", "-addext", f"subjectAltName=DNS:{name}",
                        "-keyout", directory / "key.pem", "-out", self.ca], check=True, capture_output=True, timeout=60)
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
        context.load_cert_chain(self.ca, directory / "key.pem")
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.port = free.getsockname()[1]
        options = {"starttls": {"tls_context": context, "require_starttls": True},
                   "tls": {"ssl_context": context}, None: {}}[encryption]
        self.passwords, self.refusals, self.delays = [], {}, {}
        self.controller = Controller(self, address, self.port, authenticator=self.authenticate, ready_timeout=30,
                                     auth_require_tls=encryption == "starttls", **options)

    def __enter__(self):
        self.controller.start()
        return self

    def __exit__(self, *_):
        self.controller.stop()

    def serve(self, cluster, trusted=True, **changes):
        """Makes this the cluster's mail server."""
        cluster.allow(f"localhost:{self.port}", ca=self.ca if trusted else None)
        cluster.configure("mail", **{
            "host": "localhost", "port": self.port, "encryption": self.encryption or "starttls", "username": "files",
            "password": "sésame 1", "from": "files@example.com", "unread_minutes": 0} | changes)

    def authenticate(self, server, session, envelope, mechanism, credentials):
        self.passwords.append(credentials.password)
        return AuthResult(success=tuple(credentials) == (b"files", "sésame 1".encode()), handled=False)

    async def handle_RCPT(self, server, session, envelope, address, options):
        if not session.authenticated:
            return "530 Authentication required"
        if address.startswith("unknown@"):
            return "550 5.1.1 Private text"
        if "RCPT" in self.refusals:
            return self.refusals["RCPT"]
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, server, session, envelope):
        if "DATA" in self.refusals:
            return self.refusals["DATA"]
        message = email.message_from_bytes(envelope.content, policy=email.policy.strict)
        message.recipients, message.greeting, message.time = envelope.rcpt_tos, session.host_name, time.monotonic()
        self.messages.append(message)
        await asyncio.sleep(self.delays.get("DATA", 0))
        return "250 OK"

    async def handle_QUIT(self, server, session, envelope):
        await asyncio.sleep(self.delays.get("QUIT", 0))
        return "221 Bye"

    def take(self, address, subject):
        """Waits for a message whose subject contains a text, and removes it."""
        message = wait_for(f"a mail to {address} about {subject}", lambda: [
            message for message in self.messages if message.recipients == [address] and subject in message["Subject"]])[0]
        self.messages.remove(message)
        return message


def link_in(message):
    return re.search(r"http\S+", message.get_body("plain").get_content())[0]

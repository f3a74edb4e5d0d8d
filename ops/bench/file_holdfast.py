"""A cluster of one build of Holdfast, for `files` and `users`."""

import http.client
import json
import os
import pathlib
import re
import subprocess
import sys
from typing import Any

from file_contents import PHOTO, TEXT, File, check_thumbnail
from file_interfaces import S3, FilesAPI, Home, Interface, SignedSession, Task, WebDAV
from file_servers import LOOPBACK, Server
from population import names_of
from processes import PROGRAM, ROOT, expect, variables_of
from traffic import Session, Traffic

PASSWORD = "only for benchmarks"


def prepare(program: str, allows_debug: bool) -> None:
    """Builds the default program, unless HOLDFAST_PROGRAM names one. Fails if a program is no release build."""
    if program == PROGRAM and not os.environ.get("HOLDFAST_PROGRAM"):
        subprocess.run([f"{ROOT}/ops/setup/build", "--release", "holdfast", "holdfast-bench"], check=True, stdout=sys.stderr)
    elif not allows_debug:
        subprocess.run([f"{ROOT}/ops/setup/require-release-build", program], check=True)


def sign_in(host: str, name: str, password: str = PASSWORD) -> Task:
    """Returns a new session's token."""
    answer = yield from Session(host).call("POST", "/v1/sessions", {"username": name, "password": password})
    return answer["token"]


class Holdfast(Server):
    """Nodes that have no limit on a client's requests per second. Other settings come from the environment."""

    interfaces = ("json", "webdav", "s3", "cli")
    works_in_background = True

    def __init__(self, name: str, directory: pathlib.Path, base_port: int, uses_tls: bool, program: str, nodes: int) -> None:
        super().__init__(name, directory, base_port, uses_tls)
        self.program, self.edges = program, nodes
        self.quiet_cores += 0.03 * nodes
        self.authority = directory / "authority/ca.pem"
        self.tokens: list[str] = []
        self.keys: list[dict[str, str]] = []

    def version(self) -> str:
        return subprocess.check_output([self.program, "--version"], text=True).strip()

    def addresses(self, listener: str) -> list[str]:
        """Returns HOST:PORT of a listener of each node."""
        paths = (self.directory / f"node-{node}/identity/node.conf" for node in range(1, self.edges + 1))
        return [re.findall(rf"(?m)^{listener} = (.*)$", path.read_text())[0] for path in paths]

    def start(self) -> None:
        """Starts the nodes, after creating the cluster if it is new."""
        nodes = range(1, self.edges + 1)
        if not self.directory.exists():
            subprocess.run([self.program, "init", "--nodes", str(self.edges), "--base-port", str(self.base_port), "--zones",
                            ",".join(f"node-{node}" for node in nodes), "--dir", self.directory],
                           check=True, stdout=subprocess.DEVNULL)
        listeners = [self.addresses(listener) for listener in ("edge", "https", "admin", "peer")]
        for node in nodes:
            home = self.directory / f"node-{node}"
            self.spawn([self.program, "server", "--identity", home / "identity", "--data", home / "data"],
                       [port_of(addresses[node - 1]) for addresses in listeners], HOLDFAST_CLIENT_REQUEST_RATE="0",
                       HOLDFAST_MEMORY=os.environ.get("HOLDFAST_MEMORY", "2G"), HOLDFAST_SPACE_WARNING_PERCENT="100")
        self.hosts = self.addresses("https" if self.uses_tls else "edge")
        self.traffic = Traffic([(LOOPBACK, port_of(host)) for host in self.hosts], self.authority if self.uses_tls else None)
        self.await_start(lambda: all(admin_page(address, "/readyz") for address in self.addresses("admin")))
        # The data groups may elect their leaders a moment later, and the stores then check their chunks.
        variables = os.environ | variables_of(self.directory) | {"no_proxy": LOOPBACK}
        self.await_start(lambda: subprocess.run([self.program, "status"], env=variables, capture_output=True).returncode == 0)

    def load_users(self, numbers: range, named_percent: int, seconds: float) -> dict[str, Any]:
        """Creates users with a cheap password hash, until the time is up. Returns the report of `holdfast-bench`."""
        names = self.directory / "benchmark-users"
        names.write_text("".join(
            " ".join(names_of(number)[:1 + (number % 100 < named_percent)]) + "\n" for number in numbers), encoding="utf-8")
        loader = os.environ.get("HOLDFAST_BENCH_PROGRAM") or os.path.join(os.path.dirname(self.program), "holdfast-bench")
        variables = {"OP": "users", "LIST": str(names), "PASSWORD": PASSWORD, "SECS": str(int(seconds))}
        return json.loads(subprocess.check_output(
            [loader, "--identity", self.directory / "node-1/identity", "--authority", self.directory / "authority"],
            env=os.environ | variables))

    def sign_in(self, count: int) -> list[str]:
        return self.traffic.complete(sign_in(self.hosts[0], names_of(user)[0]) for user in range(count))

    def session(self, token: str) -> Session:
        return Session(self.hosts[0], f"Bearer {token}")

    def create(self, users: int) -> list[Home]:
        self.start()
        self.load_users(range(users), 100, 600)
        self.tokens = self.sign_in(users)
        # Now, because only a recent sign-in may create a key.
        self.keys = self.traffic.complete(self.session(token).call("POST", "/v1/access-keys", {}) for token in self.tokens)
        return [(self.session(token), f"/dav/{names_of(user)[0]}") for user, token in enumerate(self.tokens)]

    def interface(self, name: str, webdav: WebDAV) -> Interface:
        homes = [(session, base.removeprefix("/dav/")) for session, base in webdav.homes]
        if name == "json":
            return FilesAPI([(session, FilesAPI.CONTENT + path) for session, path in homes], ids={})
        if name == "s3":
            return S3([(SignedSession(self.hosts[0], key["id"], key["secret"]), f"/{path}")
                       for key, (_, path) in zip(self.keys, homes, strict=True)])
        return webdav

    def client_variables(self, user: int) -> dict[str, str]:
        """Returns the environment in which the command line acts as a user."""
        edges = ",".join(f"{'https' if self.uses_tls else 'http'}://{host}" for host in self.hosts)
        return {"HOLDFAST_EDGES": edges, "HOLDFAST_CA": str(self.authority), "HOLDFAST_USER": names_of(user)[0],
                "HOLDFAST_TOKEN": self.tokens[user], "HOME": str(self.directory / "client")}

    def thumbnail(self, webdav: WebDAV, photo: File) -> Task:
        """Uses the route of Nextcloud's clients, which takes a path, and so serves after an upload through any interface."""
        session, base = webdav.homes[photo.user]
        path = f"{base.split('/', 3)[3]}/{photo.path}"
        check_thumbnail(bytes((yield from session.send("GET", f"/index.php/core/preview?file={path}&x=320&y=256"))))

    def has_processed(self, uploads: list[File]) -> bool:
        newest = {file.user: file for file in uploads if file.kind in (TEXT, PHOTO)}.values()
        return all(self.traffic.complete(self.is_indexed(file) if file.kind == TEXT else self.has_no_backlog(file.user)
                                         for file in newest))

    def is_indexed(self, text: File) -> Task:
        """Returns whether all texts of this one's owner are indexed. If so, a search must find it."""
        answer = yield from self.session(self.tokens[text.user]).call("GET", f"/v1/search?content=true&q={text.word}")
        expect(answer["content"]["searched"], "search in contents is turned off")
        if answer["unavailable"] or answer["content"]["unindexed"]:
            return False
        expect(text.name in [file["name"] for file in answer["files"]], f"a search doesn't find {text.path}")
        return True

    def has_no_backlog(self, user: int) -> Task:
        backlog = yield from self.session(self.tokens[user]).call("GET", f"/v1/drives/{names_of(user)[0]}/backlog")
        return not any(backlog.values())

    def evict(self) -> None:
        """Also restarts the nodes, since nothing else empties their own caches."""
        self.stop()
        super().evict()
        self.start()


def port_of(address: str) -> int:
    return int(address.rpartition(":")[2])


def admin_page(address: str, path: str) -> str:
    """Returns a page of a node's admin port, or nothing if it isn't served."""
    connection = http.client.HTTPConnection(address, timeout=60)
    try:
        connection.request("GET", path)
        response = connection.getresponse()
        return response.read().decode() if response.status == 200 else ""
    except OSError:
        return ""
    finally:
        connection.close()

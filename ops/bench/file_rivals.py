"""The WebDAV servers with which `files` compares Holdfast. None of them is installed or built here."""

import abc
import base64
import os
import pathlib
import re
import socket
import subprocess
import urllib.parse

from file_contents import File, check_thumbnail
from file_interfaces import Home, Task, WebDAV
from file_servers import LOOPBACK, Server
from processes import expect
from traffic import Session, Traffic


class Rival(Server):
    """An installed program, which keeps each user's files in a plain folder."""

    def __init__(self, name: str, directory: pathlib.Path, base_port: int, uses_tls: bool, program: str) -> None:
        super().__init__(name, directory, base_port, uses_tls)
        self.program, self.port = program, base_port + 1
        self.certificate, self.key = directory / "certificate.pem", directory / "key.pem"

    @abc.abstractmethod
    def command(self, names: list[str]) -> list[str]:
        """Returns the command that serves `files/NAME` at `/NAME`, to a user whose name and password are NAME."""

    def create(self, users: int) -> list[Home]:
        names = [f"user{user}" for user in range(users)]
        for name in names:
            (self.directory / "files" / name).mkdir(parents=True)
        if self.uses_tls:
            subprocess.run(["openssl", "req", "-x509", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                            "-subj", "/CN=benchmark", "-addext", f"subjectAltName=IP:{LOOPBACK}", "-keyout", self.key,
                            "-out", self.certificate], check=True, capture_output=True)
        self.spawn(self.command(names), [self.port], XDG_CONFIG_HOME=str(self.directory))
        self.await_start(self.is_listening)
        self.traffic = Traffic([(LOOPBACK, self.port)], self.certificate if self.uses_tls else None)
        return [(Session(f"{LOOPBACK}:{self.port}", f"Basic {base64.b64encode(f'{name}:{name}'.encode()).decode()}"), f"/{name}")
                for name in names]

    def is_listening(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex((LOOPBACK, self.port)) == 0


class Copyparty(Rival):
    """One process with its defaults, and so without an index. Its thumbnails need Pillow or ffmpeg."""

    def version(self) -> str:
        return subprocess.check_output([self.program, "--version"], text=True).strip().splitlines()[0]

    def command(self, names: list[str]) -> list[str]:
        words = [self.program, "-q", "-i", LOOPBACK, "-p", str(self.port), "--no-crt"]
        tls = ["--https-only", "--cert", str(self.certificate), "--certkey", str(self.key)]
        words += tls if self.uses_tls else ["--http-only"]
        for name in names:
            words += ["-a", f"{name}:{name}", "-v", f"{self.directory}/files/{name}:{name}:rwmd,{name}"]
        return words

    def thumbnail(self, webdav: WebDAV, photo: File) -> Task:
        session, base = webdav.homes[photo.user]
        check_thumbnail(bytes((yield from session.send("GET", f"{base}/{photo.path}?th=j"))))


class Nginx(Rival):
    """The floor: it authenticates nobody, and has no thumbnails. It needs the module dav_ext, for PROPFIND."""

    def build_options(self) -> str:
        return subprocess.check_output([self.program, "-V"], text=True, stderr=subprocess.STDOUT)

    def version(self) -> str:
        return self.build_options().splitlines()[0].removeprefix("nginx version: ")

    def command(self, names: list[str]) -> list[str]:
        folders = re.findall(r"--modules-path=(\S+)", self.build_options())
        modules = [path for folder in folders if os.path.exists(path := f"{folder}/ngx_http_dav_ext_module.so")]
        tls = f"ssl; ssl_protocols TLSv1.3; ssl_certificate {self.certificate}; ssl_certificate_key {self.key}"
        (self.directory / "nginx.conf").write_text(f"""
            {"".join(f"load_module {path};" for path in modules)}
            {"user root;" if os.getuid() == 0 else ""}
            daemon off; worker_processes auto; pid nginx.pid; error_log stderr;
            events {{ worker_connections 4096; }}
            http {{
                access_log off; sendfile on; keepalive_requests 1000000000; client_max_body_size 0;
                {" ".join(f"{use}_temp_path temporary;" for use in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))}
                server {{
                    listen {LOOPBACK}:{self.port} {tls if self.uses_tls else ""};
                    root files; dav_methods PUT MKCOL; dav_ext_methods PROPFIND;
                }}
            }}""")
        return [self.program, "-e", "stderr", "-p", str(self.directory), "-c", "nginx.conf"]


class RunningServer(Server):
    """A server that somebody else has started. It keeps what is uploaded, and its caches can't be emptied."""

    can_evict = False

    def __init__(self, name: str, directory: pathlib.Path, accounts: pathlib.Path, pids: list[int]) -> None:
        super().__init__(name, directory, base_port=0, uses_tls=False)
        lines = [line.split(maxsplit=1) for line in accounts.read_text().splitlines()]
        expect(lines and all(len(line) == 2 for line in lines), f"each line of {accounts} needs a URL and an authorization")
        urls = [urllib.parse.urlsplit(url) for url, _ in lines]
        expect({(url.scheme, url.netloc) for url in urls} == {("http", urls[0].netloc)}, "the URLs must share one http:// host")
        self.homes = [(Session(url.netloc, line[1]), url.path.rstrip("/")) for url, line in zip(urls, lines, strict=True)]
        self.host, self.pids = urls[0].netloc, pids
        self.traffic = Traffic([(urls[0].hostname, urls[0].port or 80)])

    def version(self) -> str:
        return f"the server at {self.host}"

    def create(self, users: int) -> list[Home]:
        return self.homes[:users]

    def main_processes(self) -> list[int]:
        return list(self.pids)

"""Runs the configurations in `ops/proxy` on loopback, in front of a cluster.

    proxy = Proxy(directory, "haproxy")
    with Cluster(directory, node_options=proxy.node_options) as cluster, proxy.serving(cluster):
        ...  # requests to proxy.url; its certificate is from the cluster's CA
"""

import contextlib
import http.client
import os
import pathlib
import re
import shutil
import ssl
import subprocess

from support.cluster import ROOT, free_base_port, wait_for

FILES = {"haproxy": "haproxy.cfg", "nginx": "nginx.conf", "caddy": "Caddyfile"}

# What Debian's /etc/nginx/nginx.conf provides, for one process without root.
NGINX_MAIN = """daemon off; master_process off; pid nginx.pid; error_log stderr; events {}
http {
    client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
    %s
}
"""
CADDY_OPTIONS = "{\n\tadmin off\n\tauto_https off\n}\n"


class Proxy:
    """A round-robin proxy. Without `tls`, clients use plain HTTP; it always uses HTTPS to the nodes."""

    def __init__(self, directory, program="haproxy", tls=True):
        self.directory = pathlib.Path(directory) / program
        self.program, self.tls = program, tls
        self.port = free_base_port() + 1
        self.address = f"127.0.0.1:{self.port}"
        self.url = f"{'https' if tls else 'http'}://{self.address}"
        self.node_options = ("--public-url", self.url, "--trusted-proxies", "127.0.0.1")

    @contextlib.contextmanager
    def serving(self, cluster, nodes=None):
        """Runs the proxy until the block ends, in front of some nodes or all."""
        self.directory.mkdir(parents=True, exist_ok=True)
        self.ca = cluster.env["HOLDFAST_CA"]
        identity = cluster.directory / "node-1/identity"
        (self.directory / "public.pem").write_text(
            (identity / "server.pem").read_text() + (identity / "server.key").read_text())
        file = self.directory / FILES[self.program]
        file.write_text(self.configuration(cluster, nodes or cluster.nodes))
        arguments = {
            "haproxy": ["-db", "-f", file],
            "nginx": ["-e", "stderr", "-p", self.directory, "-c", file],
            "caddy": ["run", "--config", file],
        }[self.program]
        program = shutil.which(self.program, path=os.environ["PATH"] + ":/usr/sbin")
        assert program, f"{self.program} is not installed"
        with open(self.directory / "log", "ab") as log:
            self.process = subprocess.Popen(
                [program, *arguments], env={"HOME": str(self.directory)}, stdin=subprocess.DEVNULL,
                stdout=log, stderr=log)
        try:
            wait_for(f"{self.program} is ready", self.is_ready)
            yield self
        finally:
            self.process.kill()
            self.process.wait()

    def configuration(self, cluster, nodes):
        """The shipped file with this test's addresses and paths."""
        text = (ROOT / "ops/proxy" / FILES[self.program]).read_text()

        def replace(pattern, replacement):
            nonlocal text
            text, count = re.subn(pattern, replacement, text, flags=re.MULTILINE)
            assert count, f"{FILES[self.program]} has no {pattern}"

        def upstream(line):
            index = int(line[2]) - 1
            return line[1] + cluster.setting(nodes[index], "https") + line[3] if index < len(nodes) else ""

        replace(r"^(.*)10\.0\.0\.(\d):940\d(.*)$", upstream)
        replace("/etc/holdfast/ca.pem", self.ca)
        replace("/etc/ssl/private/files.example.com.pem", str(self.directory / "public.pem"))
        if self.program == "haproxy":
            replace(r"^ *(user|group) haproxy$", "")
            replace(":::443 v4v6" if self.tls else ":::443 .*", self.address)
            return text
        if self.program == "nginx":
            replace(r"\[::\]:443 (ssl http2) ipv6only=off", self.address + (r" \1" if self.tls else ""))
            return NGINX_MAIN % text
        replace(r"^https://files.example.com \{", self.url + " {\n\tbind 127.0.0.1")
        if not self.tls:
            replace(r"^\ttls .*", "")
        return CADDY_OPTIONS + text

    def connect(self, source="127.0.0.1", timeout=30):
        """An `http.client` connection to the proxy from a loopback address."""
        options = {"timeout": timeout, "source_address": (source, 0)}
        if not self.tls:
            return http.client.HTTPConnection(self.address, **options)
        return http.client.HTTPSConnection(self.address, context=ssl.create_default_context(cafile=self.ca), **options)

    def is_ready(self):
        assert self.process.poll() is None, (self.directory / "log").read_text()
        with contextlib.closing(self.connect(timeout=2)) as connection:
            try:
                connection.request("GET", "/readyz")
                return connection.getresponse().status == 200
            except OSError:
                return False

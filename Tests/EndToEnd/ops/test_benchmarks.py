"""The benchmarks still work with the current APIs, and notice wrong answers. Their figures mean nothing here."""

import http.server
import json
import subprocess
import threading

import pytest

from support.cluster import PROGRAM, ROOT, Cluster, free_base_port

BENCH = ROOT / "ops/bench"
BRIEFLY = ["--clients", "2", "--seconds", "0.1", "--idle-seconds", "0.1"]
ONCE = ["--users", "2", "--passes", "1", "--laps", "1"]


@pytest.fixture
def node(tmp_path, monkeypatch):
    monkeypatch.setenv("HOLDFAST_PROGRAM", PROGRAM)
    with Cluster(tmp_path / "run", nodes=1) as cluster:
        yield cluster


@pytest.fixture
def wrong_server():
    """The address of a server that accepts everything, and returns 9,000 zeros for any download."""
    class Zeros(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def answer(self):
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 9000\r\n\r\n" + bytes(9_000))

        def do_PROPFIND(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            self.wfile.write(b"HTTP/1.1 207 Multi-Status\r\nContent-Length: 13\r\n\r\n<collection/>")

        do_GET = do_PUT = do_MKCOL = answer

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Zeros) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"127.0.0.1:{server.server_port}"
        server.shutdown()


def run(*command, status=0):
    result = subprocess.run(command, capture_output=True, text=True, timeout=300)
    assert result.returncode == status, result.stdout + result.stderr
    return result.stdout + result.stderr


@pytest.fixture
def benchmark(tmp_path, monkeypatch):
    """Runs a script that starts its own servers."""
    monkeypatch.setenv("HOLDFAST_PROGRAM", PROGRAM)
    return lambda script, *options, status=0: run(
        BENCH / script, "--allow-debug", "--dir", tmp_path / "servers", "--base-port", str(free_base_port()), *BRIEFLY,
        *options, status=status)


def test_the_file_service_is_measured_as_it_grows(benchmark):
    output = benchmark("users", "--users", "4,40", "--active", "4", "--listeners", "50", "--folders", "2")
    assert "| 4 | 40 | ratio |" in output and "| create a user |" in output and "With listeners:" in output


def test_every_operation_is_measured_through_every_interface(benchmark):
    output = benchmark("files", *ONCE, "--sizes", "9KB", "--reuse-gb", "1")
    for interface in "json", "webdav", "s3", "cli":
        for title in "download 9 KB, cold", "upload 9 KB of text, with its indexing", "upload a photo, with its thumbnail":
            assert f"| {title} | holdfast | {interface} |" in output
    assert "| the mix | holdfast | s3 |" in output and "## At rest" in output


def test_five_nodes_are_measured_with_tls(benchmark):
    output = benchmark("files", *ONCE, "--servers", "holdfast-5:json", "--tls", "--operations", "mix")
    assert "holdfast-5's cipher: TLS" in output


def test_two_builds_take_turns(benchmark, tmp_path):
    output = benchmark("files", "--users", "2", "--baseline", PROGRAM, "--interfaces", "s3", "--operations", "poll",
                       "--passes", "2", "--out", tmp_path / "out")
    servers = [json.loads(line)["server"] for line in (tmp_path / "out").read_text().splitlines()]
    assert servers == ["holdfast", "baseline", "baseline", "holdfast"] and "| baseline: rate |" in output


def test_the_generator_measures_s3_and_signed_urls(node, tmp_path):
    key, secret = node.env["AWS_ACCESS_KEY_ID"], node.env["AWS_SECRET_ACCESS_KEY"]
    (tmp_path / "target").write_text(f"""
        S3_EP={node.edges[0]} S3_KEY={key} S3_SECRET={secret} S3_BASE=/bench PIDS={node.processes[1].pid}
        URL_EP={node.edges[0]} URL_TLS_EP={node.setting(1, "https")} URL_BASE=/bench
        URL_AUTH=presigned URL_KEY={key} URL_SECRET={secret}""")
    run(BENCH / "generator/run", "--profile", "smoke", "--only", "KB|List|DELETE|parts", "--out", tmp_path / "out",
        f"holdfast={tmp_path / 'target'}")
    results = [json.loads(line) for line in (tmp_path / "out").read_text().splitlines()]
    assert len(results) == 8 and all(result["verified"] == result["ops"] for result in results if "get" in result["op"])


def test_wrong_content_fails_a_benchmark(benchmark, wrong_server, tmp_path):
    (tmp_path / "accounts").write_text(f"http://{wrong_server}/ Basic none\n")
    output = benchmark("files", *ONCE, "--accounts", tmp_path / "accounts", "--servers", "other",
                       "--operations", "download:9KB,upload:9KB", status=1)
    assert "wrong content" in output and output.count("| other | webdav | failed |") == 2
    run(BENCH / "generator/build", tmp_path)
    assert "wrong content" in run(
        tmp_path / "s3bench", "--endpoints", wrong_server, "--operation", "get", "--size", "9000", "--count", "1", status=1)

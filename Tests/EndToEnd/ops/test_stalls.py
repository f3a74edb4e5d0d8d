"""Requests that occupy an event loop stop neither the cluster nor other users (P11, P15)."""

import base64
import contextlib
import hashlib
import http.client
import json
import os
import re
import signal
import socket
import statistics
import threading
import time
import urllib.request

import pytest
from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from s3.client import connect, error_code, new_key
from support.cluster import Cluster, unique, wait_for
from support.slow_step import plant_slow_step, slow_request, stall

pytestmark = pytest.mark.ci


def planted(directory, nodes, threads):
    return plant_slow_step(Cluster(directory / "cluster", nodes, ("--threads", str(threads))))


def logged_stall(cluster, node):
    log = cluster.directory / f"node-{node}/log"
    return wait_for("the watchdog", lambda: re.search("event loop stalled.*", log.read_text()), seconds=60)[0]


def failing_checks(cluster, node):
    with urllib.request.urlopen(f"http://{cluster.setting(node, 'admin')}/status/cluster", timeout=10) as response:
        return {problem["check"]: problem["details"] for problem in json.load(response)["problems"]}


def test_nodes_whose_only_client_loop_is_stalled_still_vote_store_and_report(tmp_path):
    with planted(tmp_path, nodes=3, threads=1) as cluster:
        eve, ada = cluster.add_user(), cluster.add_user().at(2)
        with stall(eve.at(0), 300), stall(eve.at(1), 300):
            for node in (1, 2):
                line = logged_stall(cluster, node)
                assert f"tenant={eve.name}" in line and "operation=PUT" in line and "/slow" not in line
            content = os.urandom(1_000_000)
            ada.send("PUT", f"content/{ada.name}/file", content, status=201)
            assert ada.send("GET", f"content/{ada.name}/file") == content
            details = [f"node {node} has stalled on its loop client-0" for node in (1, 2)]
            wait_for("the health check", lambda: failing_checks(cluster, 1).get("loop_stalled") == details)


def test_new_connections_avoid_a_stalled_loop(tmp_path):
    with planted(tmp_path, nodes=1, threads=2) as cluster:
        eve, ada = cluster.add_user(), cluster.add_user()
        with stall(eve, 300):
            logged_stall(cluster, 1)
            for number in range(16):
                ada.send("PUT", f"content/{ada.name}/{number}", b"text", status=201)


@pytest.mark.long
def test_a_stalled_node_obeys_sigterm(tmp_path):
    with planted(tmp_path, nodes=1, threads=1) as cluster, stall(cluster.add_user(), 300):
        logged_stall(cluster, 1)
        cluster.kill(1, signal.SIGTERM)
        assert cluster.processes[1].wait(20) == 0


@contextlib.contextmanager
def flood(edges, request, connections):
    """Repeats a request on many connections to each edge. Yields the statuses of the responses."""
    is_over, statuses = threading.Event(), []

    def repeat(edge):
        while not is_over.wait(0.01):
            with contextlib.suppress(OSError, http.client.HTTPException), \
                    socket.create_connection(edge.split(":"), 60) as stream:
                while not is_over.is_set():
                    stream.sendall(request)
                    with http.client.HTTPResponse(stream) as response:
                        response.begin()
                        response.read()
                    statuses.append(response.status)

    for edge in edges * connections:
        threading.Thread(target=repeat, args=(edge,), daemon=True).start()
    try:
        yield statuses
    finally:
        is_over.set()


def median_write_seconds(user):
    def measure():
        start = time.monotonic()
        user.send("PUT", f"content/{user.name}/{unique('file')}", b"text", status=201)
        return time.monotonic() - start

    return statistics.median(measure() for _ in range(21))


@pytest.mark.long
def test_a_user_overtakes_the_slow_steps_of_another(tmp_path):
    with planted(tmp_path, nodes=1, threads=1) as cluster:
        eve, ada = cluster.add_user(), cluster.add_user()
        with flood(cluster.edges, slow_request(eve, 50), 48) as statuses:
            wait_for("the flood", lambda: statuses, seconds=60)
            # In order of arrival, each step of a write would wait for 2.4 seconds.
            assert median_write_seconds(ada) < 0.5


@pytest.mark.long
@pytest.mark.parametrize("kind", ["chunks", "pings"])
def test_a_stream_of_tiny_pieces_takes_turns(tmp_path, kind):
    def read_seconds():
        time.sleep(0.15)  # Long steps rest only beside a recent one of another tenant.
        start = time.monotonic()
        ada.send("GET", "edges")
        return time.monotonic() - start

    def drain(stream):
        with contextlib.suppress(OSError):
            while stream.recv(1 << 20):
                time.sleep(0.01)

    def send():
        with contextlib.suppress(OSError), socket.create_connection(eve.edge.split(":"), 60) as stream:
            stream.sendall(f"{head}\r\nHost: localhost\r\n\r\n".encode())
            threading.Thread(target=drain, args=(stream,), daemon=True).start()
            time.sleep(0.1)
            while not is_over.is_set():
                stream.sendall(piece * 100_000)

    with Cluster(tmp_path / "cluster", 1, ("--threads", "1")) as cluster:
        eve, ada, is_over = cluster.add_user(), cluster.add_user(), threading.Event()
        head, piece = {
            "chunks": (f"PUT /v1/content/{eve.name}/file HTTP/1.1\r\nAuthorization: Bearer {eve.token}\r\n"
                       "Transfer-Encoding: chunked", b"1\r\nx\r\n"),
            "pings": ("GET /ocs/push HTTP/1.1\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                      f"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: {'A' * 22}==", b"\x89\x80mask")}[kind]
        idle = statistics.median(read_seconds() for _ in range(3))
        for _ in range(4):
            threading.Thread(target=send, daemon=True).start()
        busy = statistics.median(read_seconds() for _ in range(9))
        is_over.set()
        assert busy < max(5 * idle, 0.05)


def marks(size):
    """Text that Unicode normalization reorders in quadratic time."""
    return "a" + "\u0301\u0316" * (size // 4)


def encode(method, target, headers, body=b""):
    lines = [f"{name}: {value}\r\n" for name, value in {"Host": "localhost", **headers}.items()]
    return f"{method} {target} HTTP/1.1\r\n{''.join(lines)}Content-Length: {len(body)}\r\n\r\n".encode() + body


def deletion(key, bucket, objects):
    body = f"<Delete>{''.join(f'<Object>{entry}</Object>' for entry in objects)}</Delete>".encode()
    digest = base64.b64encode(hashlib.md5(body).digest()).decode()
    request = AWSRequest("POST", f"http://localhost/{bucket}?delete", {"Content-MD5": digest}, body)
    S3SigV4Auth(Credentials(*key.values()), "s3", "us-east-1").add_auth(request)
    return encode("POST", f"/{bucket}?delete", dict(request.headers), body)


def marks_as_authorization(*_):
    return encode("GET", "/dav/", {"Authorization": marks(64_000)})


def marks_as_version(user, key, _):
    return deletion(key, user.name, [f"<Key>a</Key><VersionId>{marks(1_000_000)}</VersionId>"])


def long_cors_pattern(_, __, s3):
    rule = {"AllowedOrigins": ["*"], "AllowedMethods": ["GET"], "AllowedHeaders": ["É" * 32_000, "*"]}
    assert error_code(s3.put_bucket_cors, Bucket="hostile", CORSConfiguration={"CORSRules": [rule]}) != "InternalError"
    return encode("OPTIONS", "/hostile/key", {
        "Origin": "https://example.com", "Access-Control-Request-Method": "GET",
        "Access-Control-Request-Headers": ",".join(f"x{number}" for number in range(5_000))})


def backtracking_policy(_, key, s3):
    resources = [f"arn:aws:s3:::hostile/*{'a' * 500}b", "arn:aws:s3:::hostile/*"]
    s3.put_bucket_policy(Bucket="hostile", Policy=json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Deny", "Principal": "*", "Action": "s3:DeleteObject", "Resource": resources}]}))
    return deletion(key, "hostile", [f"<Key>{'a' * 1_000}{number}</Key>" for number in range(1_000)])


@pytest.mark.long
@pytest.mark.parametrize(("attack", "connections"), [
    (marks_as_authorization, 16), (marks_as_version, 16), (long_cors_pattern, 16), (backtracking_policy, 48)])
def test_hostile_requests_at_two_of_three_nodes_stall_nothing(tmp_path, attack, connections):
    with Cluster(tmp_path / "cluster", nodes=3) as cluster:
        eve, ada = cluster.add_user("--administrator"), cluster.add_user()
        key = new_key(eve)
        s3 = connect(cluster, **key)
        s3.create_bucket(Bucket="hostile")
        idle = median_write_seconds(ada)
        with flood(cluster.edges[:2], attack(eve, key, s3), connections) as statuses:
            for number in range(5):
                time.sleep(1)
                ada.at(2).send("PUT", f"content/{ada.name}/{number}", os.urandom(1_000_000), status=201)
            print("five uploads at the third node succeeded")
            assert "loop_stalled" not in failing_checks(cluster, 3)
            busy = median_write_seconds(ada)
        print(f"median write: {idle:.3f} s idle, {busy:.3f} s beside {len(statuses)} responses {set(statuses)}")
        assert statuses and 500 not in statuses and busy < 1

"""The chart's release `holdfast`, and an S3 client that remembers what it has written."""

import base64
import contextlib
import itertools
import json
import random
import secrets
import socket
import subprocess
import threading
import time

import boto3
from botocore.config import Config

from kubernetes.harness import poll
from support.cluster import ROOT
from support.containers import run

BUCKET = "uploads"
NEXT_TAG = "next"
VALUES = {
    "zones": "pod",
    "initialBuckets": [BUCKET],
    "resources": {"requests": {"cpu": "10m", "memory": "100Mi"}},
    "settings": {"HOLDFAST_MEMORY": "1G", "HOLDFAST_SPACE_WARNING_PERCENT": "100"},
}


def connect(address, access_key, secret_key):
    """An S3 client that never retries, so that every failure shows."""
    return boto3.client(
        "s3", "holdfast-1", endpoint_url=f"http://{address}:9001", aws_access_key_id=access_key, aws_secret_access_key=secret_key,
        config=Config(s3={"addressing_style": "path"}, signature_version="s3v4", proxies={},
                      retries={"total_max_attempts": 1}, connect_timeout=10))


def accepts_connections(address):
    with contextlib.suppress(OSError), socket.create_connection((address, 9001), timeout=2):
        return True


def is_ready(pod):
    return "deletionTimestamp" not in pod["metadata"] and any(
        container["ready"] for container in pod["status"].get("containerStatuses", []))


class Release:
    """Commands run in `directory`, which has `ops` and `values.yaml`, as the guide expects."""

    def __init__(self, kubernetes, directory):
        self.kubernetes, self.kubectl, self.directory = kubernetes, kubernetes.kubectl, directory
        self.sizes = {}  # Of each acknowledged object. Its key is the seed of its content.
        self.credentials = None
        (directory / "ops").symlink_to(ROOT / "ops")
        (directory / "values.yaml").write_text(json.dumps(VALUES))

    def shell(self, script, **variables):
        subprocess.run(["timeout", "600", "bash", "-euxo", "pipefail", "-c", script], cwd=self.directory,
                       env=self.kubernetes.env | variables, stdin=subprocess.DEVNULL, check=True)

    def install(self, *settings):
        """Doesn't wait for the pods. Each setting is Helm's `NAME=VALUE`."""
        self.shell(f"""
            kubectl create namespace holdfast
            kubectl label namespace holdfast pod-security.kubernetes.io/enforce=restricted
            kubectl config set-context --current --namespace holdfast
            kubectl create secret generic holdfast --from-literal=cluster-secret={secrets.token_hex(32)} \\
                --from-literal=access-key=tester --from-literal=secret-key={secrets.token_hex(20)}""")
        self.helm("install", *settings)

    def helm(self, verb, *settings):
        run("helm", verb, "holdfast", "ops/helm/holdfast", "--values=values.yaml", "--set=existingSecret=holdfast",
            *(f"--set={setting}" for setting in settings), cwd=self.directory, env=self.kubernetes.env)

    def pods(self):
        return self.kubernetes.get("pods", "--selector=app.kubernetes.io/name=holdfast")

    def addresses(self):
        """In the order of the pods' numbers. No address is ever reused."""
        return [pod["status"].get("podIP") for pod in self.pods()]

    def identity(self, number):
        """The IDs of a pod's cluster and node."""
        text = self.kubectl("exec", f"holdfast-{number}", "--", "cat", "/etc/holdfast/identity/node.conf")
        settings = dict(line.split(" = ", 1) for line in text.splitlines())
        return settings["cluster"], int(settings["node"])

    def status(self, number=0):
        """What `holdfast status` reports in a pod, or None if it fails."""
        output = self.kubectl("exec", f"holdfast-{number}", "--", "sh", "-c", "holdfast status --json || true")
        return json.loads(output or "null")

    def wait_until_ready(self, count=5):
        poll(f"{count} pods are ready", lambda: list(map(is_ready, self.pods())) == [True] * count)

    def wait_until_healthy(self, count=5, restarts=0):
        """Waits until the pods' nodes, and no others, are one cluster without problems."""
        self.wait_until_ready(count)
        clusters, nodes = zip(*map(self.identity, range(count)), strict=True)
        assert len(set(clusters)) == 1

        def is_healthy():
            status = self.status(count - 1)
            return (status and status.get("problems") == [] and status.get("toleratedLosses") == min(2, count // 2)
                    and sorted(node["id"] for node in status["nodes"]) == sorted(nodes)
                    and all(set(group["voters"]) <= set(nodes) for group in status["groups"]))

        poll("the cluster is healthy", is_healthy)
        assert sum(pod["status"]["containerStatuses"][0]["restartCount"] for pod in self.pods()) == restarts

    def client(self, address=None):
        """A client of a pod, or else of the Service. It has the first installation's key, also after a restore."""
        if not self.credentials:
            secret = json.loads(self.kubectl("get", "secret/holdfast", "--output=jsonpath={.data}"))
            self.credentials = [base64.b64decode(secret[name]).decode() for name in ("access-key", "secret-key")]
        if not address:
            address = self.kubectl("get", "service/holdfast", "--output=jsonpath={.spec.clusterIP}")
            poll("kube-proxy routes the Service", lambda: accepts_connections(address))
        return connect(address, *self.credentials)

    def put(self, client, size, key=None):
        key = key or secrets.token_hex(8)
        client.put_object(Bucket=BUCKET, Key=key, Body=random.Random(key).randbytes(size))
        self.sizes[key] = size

    def compare(self, client, key):
        is_equal = client.get_object(Bucket=BUCKET, Key=key)["Body"].read() == random.Random(key).randbytes(self.sizes[key])
        assert is_equal, f"{key} has changed"

    def write(self):
        """Writes inline objects, one of several chunks, and enough chunks that each node gets some."""
        client = self.client()
        for size in [0, 1, 1_000, 9_000_000] + [100_000] * 30:
            self.put(client, size)

    def compare_all(self):
        """Reads every byte that was ever acknowledged, from the ready pods in turn."""
        clients = [self.client(pod["status"]["podIP"]) for pod in self.pods() if is_ready(pod)]
        listing = clients[0].get_paginator("list_objects_v2").paginate(Bucket=BUCKET)
        assert {entry["Key"]: entry["Size"] for page in listing for entry in page["Contents"]} == self.sizes
        for key, client in zip(self.sizes, itertools.cycle(clients)):
            self.compare(client, key)

    @contextlib.contextmanager
    def under_load(self):
        """Writes and reads through the Service, on kept and on new connections. No request may fail."""
        done, durations, failures = threading.Event(), [], []

        def attempt(request, *arguments):
            start = time.monotonic()
            try:
                request(*arguments)
            except Exception as error:
                failures.append(f"{time.strftime('%T', time.gmtime())} {request.__name__}: {error!r}")
            durations.append(time.monotonic() - start)

        def work(client, reconnects):
            while not done.wait(random.uniform(0, 0.5)):
                attempt(self.put, client, random.choice([100, 20_000, 200_000]))
                attempt(self.compare, client, random.choice(list(self.sizes)))
                if reconnects:
                    client.close()

        threads = [threading.Thread(target=work, args=(self.client(), index == 0)) for index in range(4)]
        for thread in threads:
            thread.start()
        try:
            yield
        finally:
            done.set()
            for thread in threads:
                thread.join()
            print(f"{len(failures)} of {len(durations)} requests failed; the slowest took {max(durations, default=0):.1f} s")
        assert not failures, "\n".join(failures)
        assert len(durations) > 100

    def describe(self):
        """What explains a failure."""
        return subprocess.run(["sh", "-c", """
            kubectl get pods --output=wide
            kubectl events | tail -n 20
            for pod in $(kubectl get pods --output=name); do
                kubectl logs --prefix --tail=30 $pod
                kubectl exec $pod -- curl -sS --max-time 5 localhost:9101/startupz
            done
            kubectl exec holdfast-1 -- holdfast status"""],
            env=self.kubernetes.env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=300).stdout

"""`holdfast webhook`, with a receiver that uses the verifier of Standard Webhooks."""

import time

import pytest
from standardwebhooks import Webhook, WebhookVerificationError

from cli.shell import FAILED, Shell
from support.cluster import Cluster, wait_for
from support.webhook_receiver import Receiver


def sign_in(cluster, home):
    ada = Shell(cluster, home, "ada", cluster.admin("user", "add", "ada", "--administrator"))
    ada.login(cluster.url())
    return ada


def test_an_admin_port_answers_no_webhook_even_if_its_address_passes_the_check(tmp_path):
    with Cluster(tmp_path / "cluster", nodes=1) as cluster:
        ada = sign_in(cluster, tmp_path)
        address = cluster.setting(1, "admin")
        cluster.allow(address)
        [hook] = ada.json("webhook", "add", "ada", f"http://{address}/status")
        ada.stderr(FAILED, "webhook", "test", hook["id"])
        [delivery] = ada.json("webhook", "deliveries", hook["id"])
        assert "status" not in delivery and "private address" not in delivery["detail"]


@pytest.mark.short
def test_changes_are_signed_and_arrive_within_two_seconds(tmp_path):
    with Cluster(tmp_path / "cluster", nodes=1) as cluster, Receiver() as receiver:
        ada = sign_in(cluster, tmp_path)
        ada.put("ada/notes/old", "first")
        [hook] = ada.json("webhook", "add", "ada/notes", receiver.url)
        assert "private address" in ada.stderr(FAILED, "webhook", "test", hook["id"])
        assert receiver.requests == []
        cluster.admin("config", "set", "network", f"allow+={receiver.address}")
        assert "status 204" in ada.run("webhook", "test", hook["id"])

        delays = []
        for number in range(5):
            ada.api.send("PUT", f"content/ada/notes/Grüße {number}", "x", status=201)
            start = time.monotonic()
            wait_for("the delivery", lambda: len(receiver.requests) == number + 2)
            delays.append(receiver.requests[-1].time - start)
        print("seconds from a write to its delivery:", delays)
        assert max(delays) < 2

        verifier = Webhook(hook["secret"])
        test, *messages = [verifier.verify(request.body, request.headers) for request in receiver.requests]
        assert test["type"] == "webhook.test"
        assert [change["path"] for message in messages for change in message["data"]["changes"]] == [
            f"Grüße {number}" for number in range(5)]
        with pytest.raises(WebhookVerificationError):
            verifier.verify(receiver.requests[1].body, receiver.requests[2].headers)

        assert [(line["path"], line["status"]) for line in ada.json("webhook", "list")] == [("ada/notes", "active")]
        assert "status 204" in ada.run("webhook", "deliveries", hook["id"])
        assert "hush" not in ada.run("webhook", "list", "--all")
        ada.run("webhook", "enable", hook["id"])
        ada.run("webhook", "delete", hook["id"])
        assert ada.run("webhook", "list") == ""
        log = "".join(path.read_text() for path in cluster.directory.glob("node-*/*log"))
        assert log and "hush" not in log and hook["secret"].removeprefix("whsec_") not in log
        # A running node deletes files while they are being read.
        cluster.kill(1)
        files = [path for path in cluster.directory.glob("node-*/**/*") if path.is_file()]
        assert [path for path in files if b"key=hush" in path.read_bytes()] == []

"""`holdfast log-level`, `holdfast access denial`, `holdfast throttle` and `holdfast scrub`."""

import json
import urllib.error
import urllib.request

import pytest

from support.cluster import Cluster, wait_for


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("logs") / "run", nodes=1) as node:
        yield node


def test_the_admin_port_refuses_host_names_that_a_web_page_could_own(tmp_path, monkeypatch):
    def status(path, host):
        request = urllib.request.Request(f"http://{node.setting(1, 'admin')}{path}", headers={"Host": host})
        try:
            with urllib.request.urlopen(request, timeout=10) as response:
                return response.status
        except urllib.error.HTTPError as error:
            return error.code

    monkeypatch.setenv("HOLDFAST_ADMIN_HOSTS", "node1.example.com")
    with Cluster(tmp_path / "run", nodes=1) as node:
        for host in ("10.1.2.3:9101", "[::1]:9101", "localhost", "node1:9101", "Node1.example.com.:9101"):
            assert status("/metrics", host) == 200, host
        for host in ("evil.test:9101", "127.0.0.1.evil.test", "localhost.evil.test", "a.node1.example.com"):
            for path in ("/metrics", "/status", "/status/cluster", "/log-level"):
                assert status(path, host) == 403, (host, path)
            assert status("/healthz", host) == status("/readyz", host) == 200


def test_the_log_level_changes_without_a_restart(node):
    def request_id():
        with urllib.request.urlopen(node.url() + "/ui/", timeout=10) as response:
            return response.headers["x-amz-request-id"]

    log, admin = node.directory / "node-1/log", node.setting(1, "admin")
    unlogged = request_id()
    assert node.admin("log-level") == f"{admin}: info"
    assert node.admin("log-level", "debug") == f"{admin}: debug"
    logged = request_id()
    wait_for("the request is logged", lambda: f"request={logged}" in log.read_text())
    assert unlogged not in log.read_text()
    assert "unknown level" in node.admin("log-level", "loud", fails=True)

    from_a_web_page = urllib.request.Request(
        f"http://{admin}/log-level?error", method="PUT", headers={"Origin": "https://example.com"})
    with pytest.raises(urllib.error.HTTPError, match="403"):
        urllib.request.urlopen(from_a_web_page, timeout=10)


def test_the_operator_looks_up_why_a_request_was_refused(node):
    with pytest.raises(urllib.error.HTTPError, match="401") as refusal:
        urllib.request.urlopen(node.url() + "/v1/me", timeout=10)
    request = refusal.value.headers["x-amz-request-id"]
    wait_for("the denial is logged", lambda: f"request={request}" in (node.directory / "node-1/log").read_text())

    shown = node.admin("access", "denial", request.lower())
    assert f"{request} node 1: 401 for GET /v1/me" in shown and shown.endswith("the request has no credential")
    assert shown in node.admin("access", "denial")
    assert json.loads(node.admin("access", "denial", request, "--json"))["status"] == 401
    assert "no edge remembers" in node.admin("access", "denial", "0123", fails=True)


def test_rates_change_while_the_node_runs(node):
    assert node.admin("throttle", "--repair", "7") == "node 1: repair 7 MiB/s, scrub 100 MiB/s per disk"
    assert node.admin("throttle", "--scrub", "90") == "node 1: repair 7 MiB/s, scrub 90 MiB/s per disk"


def test_a_scrub_reports_each_store(node):
    result = node.admin("scrub")
    assert result.startswith("node 1: last scrub finished") and result.endswith(" 0 bad")
    assert node.admin("scrub", "status", "--node", "1") == result
    assert "9" in node.admin("scrub", "--node", "9", fails=True)


def test_the_operator_can_confirm_the_date(node):
    assert node.admin("clock", "advance", "--last", "400d") == "advanced the age clock"
    assert node.admin("clock", "accept") == "accepted the date"
    assert "--last" in node.admin("clock", "advance", fails=True)

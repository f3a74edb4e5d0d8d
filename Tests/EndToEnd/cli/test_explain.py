"""`holdfast access explain`, for an owner and for the operator."""

import json

import pytest

from cli.shell import DENIED, NOT_FOUND, USAGE
from s3.client import fetch
from support.cluster import unique, wait_for

pytestmark = pytest.mark.ci


def explain(shell, *arguments):
    result = shell.attempt("access", "explain", *arguments, "--json")
    answer = json.loads(result.stdout)
    assert result.returncode == (0 if answer["allowed"] else DENIED), result
    return answer


def test_an_owner_and_the_operator_learn_which_share_or_link_decides(cluster, ada, bob, notes, plan):
    ada.run("share", notes, bob)
    url = ada.run("link", notes).strip()
    assert ada.run("access", "explain", "read", "notes/plan", "--user", bob).startswith(
        f"allowed: {bob} has the viewer role through {ada}'s share of 'notes'\n")
    for mode in (), ("--dir", cluster.directory):
        assert explain(ada, "write", plan, "--user", bob, *mode)["details"] == ["writing needs the editor role"]
        assert explain(ada, "read", plan, "--link", url, *mode)["allowed"]
        assert "Name one user" in ada.stderr(USAGE, "access", "explain", "read", plan, *mode)
    bob.stderr(NOT_FOUND, "access", "explain", "read", ada.api.send("GET", f"files?path={plan}")["id"], "--user", bob)
    cluster.admin("user", "disable", bob.name)
    assert explain(ada, "read", plan, "--user", bob)["allowed"]
    assert "disabled" in explain(ada, "read", plan, "--user", bob, "--dir", cluster.directory)["reason"]


def test_the_operator_learns_which_statement_or_scope_decides(cluster, ada):
    name = unique("site")
    ada.allow_buckets()
    ada.run("bucket", "create", name)
    ada.put(f"{name}/a", "hello")
    operator = ("--dir", cluster.directory)
    assert not explain(ada, "read", f"{name}/a", "--anonymous", *operator)["allowed"]
    ada.run("bucket", "public", name)
    policy = {"Statement": [{"Sid": "Office", "Effect": "Allow", "Principal": "*", "Action": "s3:GetObject",
                             "Resource": f"arn:aws:s3:::{name}/*", "Condition": {"IpAddress": {"aws:SourceIp": "127.0.0.0/8"}}}]}
    ada.api.send("PUT", f"/{name}?policy", policy, status=204)
    wait_for("the object is public", lambda: fetch(f"{cluster.url()}/{name}/a").status == 200)
    assert "(Office)" in explain(ada, "read", f"{name}/a", "--anonymous", "--address", "127.0.0.1", *operator)["reason"]
    assert not explain(ada, "read", f"{name}/a", "--anonymous", "--address", "192.0.2.1", *operator)["allowed"]
    [key] = ada.json("bucket", "key", "create", name, "--access", "read")
    assert "scope" in explain(ada, "s3:PutObject", f"{name}/a", "--access-key", key["key"], *operator)["reason"]

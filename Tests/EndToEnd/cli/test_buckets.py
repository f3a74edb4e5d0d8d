"""`holdfast bucket`, and the operator's scoped keys."""

import json

from cli.shell import DENIED, FAILED, NOT_FOUND, USAGE
from s3.client import fetch
from support.cluster import unique, wait_for


def test_a_bucket_is_managed_and_passes_to_a_new_owner(cluster, ada, bob):
    name = unique("app")
    ada.allow_buckets()
    ada.run("bucket", "create", name)
    ada.put(f"{name}/logs/a", "hello")

    scope = ("--prefix", "logs/", "--access", "read", "--expires", "1d")
    [own] = ada.json("bucket", "key", "create", name, *scope)
    operators = json.loads(cluster.admin("key", "create", ada.name, "--bucket", name, *scope, "--json"))
    for key in own, operators:
        variables = {"HOLDFAST_EDGES": cluster.url(), "HOLDFAST_KEY": key["key"], "HOLDFAST_SECRET": key["secret"]}
        assert ada.run("cat", f"{name}/logs/a", **variables) == "hello"
        ada.stderr(DENIED, "rm", f"{name}/logs/a", **variables)
    assert f"read access to {name}/logs/*, until" in cluster.admin("key", "list")
    assert "--bucket" in ada.stderr(USAGE, "key", "create", ada.name, "--expires", "1d")
    ada.run("bucket", "key", "delete", own["key"])
    assert ada.run("bucket", "key", "list").split()[:4] == [operators["key"], f"{name}/logs/*", "read", "active"]

    for verb, status in ("public", 200), ("private", 403):
        ada.run("bucket", verb, name)
        wait_for(verb, lambda: fetch(f"{cluster.url()}/{name}/logs/a").status == status)
    ada.run("bucket", "expire", name, 30, "--prefix", "logs/")
    for days in ("--days", 7), ():
        ada.run("versions", "enable", name, *days)
    assert "logs/* expires after 30 days" in ada.run("bucket", "list")
    ada.run("bucket", "expire", name, "never", "--prefix", "logs/")

    key = ada.api.send("POST", "access-keys", status=201)
    variables.update(HOLDFAST_KEY=key["id"], HOLDFAST_SECRET=key["secret"])
    url = ada.run("link", f"{name}/logs/a", **variables).strip()
    assert fetch(url).status == 200
    assert name in cluster.admin("user", "remove", ada.name, "--transfer-to", bob.name)
    assert [(line["name"], line["size"], line["expiry"]) for line in bob.json("bucket", "list")] == [(name, 5, [])]
    wait_for("the URL is revoked", lambda: fetch(url).status == 403)


def test_only_an_empty_bucket_is_deleted_and_only_by_its_owner(ada, bob):
    name = unique("app")
    ada.allow_buckets()
    ada.run("bucket", "create", name)
    ada.put(f"{name}/a", "hello")
    assert "is not empty" in ada.stderr(FAILED, "bucket", "delete", name, "--if-needed")
    assert "invalid bucket name" in ada.stderr(USAGE, "bucket", "delete", f"{name}/a")
    assert "is a drive" in ada.stderr(USAGE, "bucket", "delete", ada, "--if-needed")
    assert ada.run("cat", f"{name}/a") == "hello"

    ada.run("rm", f"{name}/a")
    bob.stderr(DENIED, "bucket", "delete", name)
    ada.run("bucket", "delete", name)
    assert ada.json("bucket", "list") == []
    ada.stderr(NOT_FOUND, "bucket", "delete", name)

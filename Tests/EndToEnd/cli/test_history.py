"""`holdfast versions`, `trash` and `audit`."""

import pytest

from cli.shell import DENIED, FAILED, NOT_FOUND, USAGE
from support.cluster import unique

pytestmark = pytest.mark.ci


def test_versions_are_listed_restored_and_deleted(ada, plan):
    ada.put(plan, "second")
    current, old = ada.json("versions", plan)
    assert (current["isLatest"], current["sizeBytes"]) == (True, 6)
    assert (old["isLatest"], old["sizeBytes"], old["key"]) == (False, 5, "notes/plan")
    assert ada.run("versions", "list", plan).startswith("* ")
    assert "versions restore" in ada.stderr(FAILED, "cat", plan, "--version", old["version"])
    ada.run("versions", "restore", plan, "--version", old["version"])
    assert ada.run("cat", plan) == "first"
    ada.run("versions", "delete", plan, "--version", old["version"])
    assert old["version"] not in [line["version"] for line in ada.json("versions", plan)]


def test_a_rename_keeps_the_date_of_the_current_version(ada, plan):
    uploaded = ada.json("versions", plan)[0]["lastModified"]
    ada.run("mv", plan, f"{plan}2")
    assert ada.json("versions", f"{plan}2")[0]["lastModified"] == uploaded


def test_versions_explains_what_it_cannot_do(ada, notes, plan):
    assert "--version ID" in ada.stderr(FAILED, "versions", "restore", plan)
    assert "no such version" in ada.stderr(NOT_FOUND, "versions", "restore", plan, "--version", "abc")
    assert "--all" in ada.stderr(USAGE, "versions", "delete", plan)
    assert "requires a file" in ada.stderr(USAGE, "versions", notes)
    assert "always keep" in ada.stderr(USAGE, "versions", "enable", ada)


def test_a_user_who_may_create_buckets_enables_versioning(ada):
    bucket = unique("bucket")
    assert "administrator" in ada.stderr(DENIED, "mkdir", "--bucket", bucket)
    ada.allow_buckets()
    ada.run("mkdir", "--bucket", bucket)
    ada.put(f"{bucket}/a", "first")
    ada.run("versions", "enable", bucket)
    ada.put(f"{bucket}/a", "second")
    assert len(ada.json("versions", f"{bucket}/a")) == 2


def test_the_trash_restores_the_latest_deletion_by_path_and_any_by_id(ada, notes, plan):
    ada.run("rm", plan)
    ada.put(plan, "second")
    ada.run("rm", plan)
    new, old = ada.json("trash")
    assert [(line["path"], line["deletedBy"], line["sizeBytes"]) for line in (new, old)] == [
        (plan, ada.name, 6), (plan, ada.name, 5)]
    assert new["id"] in ada.run("trash") and ada.run("trash", "list") == ada.run("trash", "list", notes) != ""

    assert ada.run("trash", "restore", plan) == f"restored {plan}\n"
    assert ada.run("cat", plan) == "second"
    assert "--name" in ada.stderr(FAILED, "trash", "restore", old["id"])
    ada.run("trash", "restore", old["id"], "--name", "old plan")
    assert ada.run("cat", f"{notes}/old plan") == "first"
    assert ada.json("trash", notes) == []
    for name in (plan, old["id"]):
        assert "not in the trash" in ada.stderr(NOT_FOUND, "trash", "restore", name)


def test_files_of_a_deleted_folder_are_restored_or_purged_one_by_one(ada, notes, plan):
    ada.put(f"{notes}/list", "list")
    ada.run("rm", "--recursive", f"{notes}/")
    assert [(line["path"], line["isFolder"]) for line in ada.json("trash")] == [(notes, True)]
    assert "--yes" in ada.stderr(USAGE, "trash", "purge", f"{notes}/list")
    ada.run("trash", "purge", f"{notes}/list", "--yes")
    ada.stderr(NOT_FOUND, "trash", "purge", f"{notes}/list")
    assert ada.run("trash", "restore", plan) == f"restored {plan}\n"


def test_emptying_the_trash_needs_confirmation(ada, plan):
    ada.run("rm", plan)
    assert "--yes" in ada.stderr(USAGE, "trash", "empty")
    assert ada.json("trash")
    ada.run("trash", "empty", "--yes")
    assert ada.json("trash") == []


def test_the_audit_log_shows_the_owner_who_did_what(ada, bob, notes):
    ada.run("share", notes, "--with", bob, "--role", "editor")
    bob.put(f"{bob.find('notes/')}/list", "by bob")
    ada.run("link", notes)
    events = ada.json("audit")
    assert {"signedIn", "created", "shared", "linkCreated"} <= {event["action"] for event in events}
    assert {ada.name, bob.name} <= {event["user"] for event in events}
    assert {"user": bob.name, "role": "editor"} in [event["details"] for event in events]
    assert f"Shared “notes” with {bob.name} as editor" in ada.run("audit")
    assert ada.json("audit", ada, "--last", "2") == events[:2]
    assert "command line" in ada.run("audit", "--last", "5")
    bob.stderr(NOT_FOUND, "audit", ada)
    ada.stderr(USAGE, "audit", notes)

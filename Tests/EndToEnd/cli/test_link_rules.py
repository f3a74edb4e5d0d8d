"""`holdfast links` and `holdfast user import`."""

import json

from cli.shell import DENIED, NOT_FOUND, USAGE
from support.cluster import unique


def test_the_command_line_explains_the_rules_and_lists_and_revokes_links(cluster, ada, new_shell):
    ada.put("note", "hello")
    url = ada.run("link", "note").strip()
    cluster.admin("config", "set", "links", "require_password=on", "max_lifetime=7")
    try:
        assert "required" in ada.run("links", "rules")
        assert "because an administrator requires a password" in cluster.admin("config", "test", "links")
        assert "--password-file" in ada.stderr(USAGE, "link", "note")
        assert "expires in 7d" in ada.stderr(0, "link", "note", "--password-file", ada.write("secret", "open sesame"))
        links = ada.json("links")
        assert [link["item"] for link in links] == [f"{ada}/note"] * 2
        [blocked] = [link["id"] for link in links if "problem" in link]
    finally:
        cluster.admin("config", "unset", "links", "require_password", "max_lifetime")

    admin = new_shell("admin", "--administrator")
    ada.stderr(DENIED, "links", "--everyone")
    listing = admin.run("links", "--user", ada)
    assert blocked in listing and url[-12:] not in listing
    admin.run("links", "revoke", blocked, "--everyone")
    ada.stderr(NOT_FOUND, "links", "revoke", blocked)
    ada.run("links", "revoke-all", "--yes")
    assert ada.json("links") == []


def test_importing_a_file_twice_adds_its_users_once(cluster, tmp_path):
    names, file = [unique("new") for _ in range(20)], tmp_path / "users.csv"

    def results():
        return [json.loads(line) for line in cluster.admin("user", "import", file, "--json").splitlines()]

    file.write_bytes("\r\n".join(["username;display_name", f"{names[0]};Zoë"]).encode("cp1252"))
    assert "line 2; save it as UTF-8" in cluster.admin("user", "import", file, fails=True)
    file.write_text("\n".join(["username", *names, "x"]))
    assert "nobody was added" in cluster.admin("user", "import", file, fails=True)
    file.write_text("\n".join(["username", *names]))
    assert all(row["status"] == "created" and "/ui/#/invitation/" in row["invitation"] for row in results())
    assert [row["status"] for row in results()] == ["exists"] * 20

"""`holdfast login` and `logout`, and access keys in place of a session."""

import json

import pytest

from cli.shell import FAILED, USAGE
from support.cluster import totp

pytestmark = pytest.mark.ci


def test_login_saves_all_edges_and_commands_skip_a_dead_one(cluster, ada, plan):
    edges = f"http://127.0.0.1:9,{cluster.url()}"
    ada.login(edges)
    assert ada.session["edges"] == edges
    assert ada.run("cat", plan) == "first"


def test_login_takes_the_edges_from_the_environment(cluster, ada):
    ada.login(HOLDFAST_EDGES=cluster.env["HOLDFAST_EDGES"])
    assert ada.session["edges"] == cluster.env["HOLDFAST_EDGES"]


def test_login_takes_the_ca_from_the_environment_and_saves_its_absolute_path(cluster, ada):
    (ada.home / "ca.pem").symlink_to(cluster.env["HOLDFAST_CA"])
    ada.login(cluster.url(scheme="https"), HOLDFAST_CA="ca.pem")
    assert ada.session["ca"] == str(ada.home / "ca.pem")
    ada.run("ls")


def test_login_needs_a_code_with_two_factor_authentication(cluster, ada):
    secret = ada.api.send("POST", "me/two-factor", {}, status=None)["secret"]
    enabled = ada.api.send("PUT", "me/two-factor", {"secret": secret, "code": totp(secret)}, status=None)
    assert "code" in ada.login(cluster.url(), status=FAILED)
    ada.login(cluster.url(), "--code", enabled["recovery_codes"][0])
    ada.run("ls")


def test_an_access_key_takes_precedence_and_commands_say_when_they_need_a_session(cluster, ada, notes, plan):
    key = json.loads(cluster.admin("key", "create", ada.name, "--json"))
    variables = {"HOLDFAST_KEY": key["key"], "HOLDFAST_SECRET": key["secret"], "HOLDFAST_EDGES": cluster.url()}
    assert ada.run("cat", plan, **variables) == "first"
    for command in (["trash"], ["share", notes]):
        assert key["key"] in ada.stderr(USAGE, *command, **variables)
    assert "holdfast login" in ada.stderr(USAGE, "link", notes, "--label", "x", **variables)


def test_logout_deletes_the_session(ada):
    ada.run("logout")
    assert not ada.session_file.exists()
    assert "holdfast login" in ada.stderr(USAGE, "trash")

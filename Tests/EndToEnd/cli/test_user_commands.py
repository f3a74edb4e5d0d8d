"""The operator's `holdfast user` commands."""

import base64
import hmac
import json
import struct
import subprocess
import time

from s3.client import connect, public_policy
from support.cluster import PROGRAM, Client, unique, wait_for


def expect_sign_in(cluster, status, name, password):
    Client(cluster).send("POST", "sessions", {"username": name, "password": password}, status=status)


def is_administrator(user):
    return user.send("GET", "me")["administrator"]


def test_add_generates_a_password_and_rejects_taken_or_invalid_names(cluster, user):
    assert len(user.password) >= 16
    assert user.name in cluster.admin("user", "add", user.name, fails=True)
    assert "40" in cluster.admin("user", "add", "Ada!", fails=True)


def test_add_rejects_an_empty_password_file(cluster):
    cluster.admin("user", "add", unique("user"), "--administrator", "--password-file", "/dev/null", fails=True)


def test_the_owner_of_an_access_key_becomes_a_user_only_by_adoption(cluster):
    name = unique("owner")
    cluster.admin("key", "create", name)
    assert "access key" in cluster.admin("user", "add", name, fails=True)
    cluster.sign_in(name, cluster.admin("user", "add", name, "--adopt"))


def test_list_shows_profiles(cluster, user):
    user.send("PATCH", "me", {"display_name": "Ada Lovelace", "email": "ada@example.org"})
    lines = {line.split()[0]: line.split() for line in cluster.admin("user", "list").splitlines()}
    assert lines[user.name][-4:] == ["Ada", "Lovelace", "ada@example.org", "(unconfirmed)"]


def test_an_email_address_from_the_operator_signs_in(cluster):
    name = unique("anna.schmidt")
    password = cluster.admin("user", "add", name, "--email", f"{name}@example.org")
    expect_sign_in(cluster, 201, f"{name}@example.org".upper(), password)
    assert "already has" in cluster.admin("user", "edit", "admin", "--email", f"{name}@example.org", fails=True)
    cluster.admin("user", "reset-two-factor", name)
    assert cluster.admin("user", "policy", "--directory", "on").split() == [
        "directory", "on", "require-two-factor", "off"]


def test_disable_suspends_sign_in_and_access_keys_until_enable(cluster, user):
    key = json.loads(cluster.admin("key", "create", user.name, "--json"))
    env = cluster.env | {
        "HOLDFAST_KEY": key["key"], "HOLDFAST_SECRET": key["secret"], "HOLDFAST_EDGES": user.url}

    def list_buckets():
        return subprocess.run([PROGRAM, "ls"], env=env, capture_output=True, timeout=60).returncode

    assert list_buckets() == 0
    cluster.admin("user", "disable", user.name)
    wait_for("the access key is refused", lambda: list_buckets() == 5)
    expect_sign_in(cluster, 401, user.name, user.password)
    cluster.admin("user", "enable", user.name)
    expect_sign_in(cluster, 201, user.name, user.password)


def test_reset_sets_a_password_turns_two_factor_authentication_off_and_keeps_files(cluster, user):
    user.send("PUT", f"content/{user.name}/a", b"text", status=201)
    secret = user.send("POST", "me/two-factor", status=201)["secret"]
    # The code that an authenticator app shows (RFC 6238).
    digest = hmac.digest(base64.b32decode(secret), struct.pack(">Q", int(time.time()) // 30), "sha1")
    (number,) = struct.unpack_from(">I", digest, digest[-1] & 15)
    user.send("PUT", "me/two-factor", {"secret": secret, "code": f"{(number & 0x7fffffff) % 10**6:06}"})

    again = cluster.sign_in(user.name, cluster.admin("user", "reset", user.name))
    assert again.send("GET", f"content/{user.name}/a") == b"text"


def test_promote_and_demote_change_what_a_session_may_do(cluster, user):
    cluster.admin("user", "promote", user.name)
    user.wait_at_every_edge("the user is an administrator", is_administrator)
    user.send("GET", "users")
    cluster.admin("user", "demote", user.name)
    user.wait_at_every_edge("the user is no administrator", lambda api: not is_administrator(api))
    user.send("GET", "users", status=403)


def test_the_last_administrator_cannot_be_demoted(own_cluster):
    last = own_cluster.add_user("--administrator")
    own_cluster.admin("user", "demote", "admin")
    assert "administrator" in own_cluster.admin("user", "demote", last.name, fails=True)
    own_cluster.admin("user", "promote", "admin")
    own_cluster.admin("user", "demote", last.name)


def test_remove_without_a_new_owner_needs_confirmation(cluster, user):
    assert "--yes" in cluster.admin("user", "remove", user.name, "--transfer-to", "nobody", fails=True)
    assert user.name in cluster.admin("user", "list")
    cluster.admin("user", "remove", user.name, "--transfer-to", "nobody", "--yes")
    assert user.name not in cluster.admin("user", "list")


def test_a_deleted_user_gets_no_key(cluster, user, tmp_path):
    cluster.admin("user", "remove", user.name, "--transfer-to", "nobody", "--yes")
    assert "was deleted" in cluster.admin("key", "create", user.name, fails=True)
    private, public = tmp_path / "signer.pem", tmp_path / "signer.pub"
    subprocess.run(["openssl", "genrsa", "-out", private, "2048"], check=True)
    subprocess.run(["openssl", "pkey", "-in", private, "-pubout", "-out", public], check=True)
    assert "was deleted" in cluster.admin("key", "add-signer", public, "--owner", user.name, fails=True)


def test_only_administrators_get_a_password_while_passwords_are_off(own_cluster):
    own_cluster.configure("sso", issuer="http://127.0.0.1:9", client_id="id", client_secret="secret", passwords="off")
    assert own_cluster.admin("user", "add", "anna") == ""
    assert len(own_cluster.admin("user", "add", "boss", "--administrator")) >= 16
    assert "turned off" in own_cluster.admin(
        "user", "add", "carl", "--password-file", "/dev/stdin", input="a long password\n", fails=True)


def test_a_team_cannot_take_the_name_of_an_owner_of_access_keys(cluster):
    name = unique("reports")
    cluster.admin("key", "create", name)
    cluster.add_user("--administrator").send("POST", "teams", {"name": name}, status=409)


def test_a_key_gets_the_grants_of_a_former_owner_only_on_request(cluster):
    name, s3, bucket = unique("app"), connect(cluster), unique("granted")
    key = json.loads(cluster.admin("key", "create", name, "--json"))["key"]
    s3.create_bucket(Bucket=bucket)
    s3.put_bucket_policy(Bucket=bucket, Policy=public_policy(bucket, Principal={"AWS": f"arn:aws:iam:::user/{name}"}))
    second = json.loads(cluster.admin("key", "create", name, "--json"))["key"]
    for old in key, second:
        cluster.admin("key", "revoke", old)
    assert f"the policy of bucket {bucket}" in cluster.admin("key", "create", name, fails=True)
    cluster.admin("key", "create", name, "--adopt")

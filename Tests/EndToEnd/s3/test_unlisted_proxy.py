"""Policies behind a proxy that isn't in --trusted-proxies, and plain HTTP once ACME is on."""

import json

import pytest

from s3.client import connect, fetch, public_policy
from support.cluster import Cluster, wait_for

pytestmark = pytest.mark.ci


def test_a_forwarded_address_matches_every_deny_and_no_allow(tmp_path):
    with Cluster(tmp_path, nodes=1) as cluster:
        s3, url = connect(cluster), f"{cluster.url()}/site/a"
        s3.create_bucket(Bucket="site")
        s3.put_object(Bucket="site", Key="a", Body=b"a")
        assert "proxy_unlisted" not in cluster.status()
        [allow] = json.loads(public_policy("site"))["Statement"]
        local, other = {"aws:SourceIp": "127.0.0.0/8"}, {"aws:SourceIp": "203.0.113.0/24"}
        for statements in ([allow | {"Condition": {"IpAddress": local}}], [allow | {"Condition": {"NotIpAddress": other}}],
                           [allow | {"Condition": {"IpAddressIfExists": local}}],
                           [allow, allow | {"Effect": "Deny", "Condition": {"IpAddress": other}}],
                           [allow, allow | {"Effect": "Deny", "Condition": {"NotIpAddress": local}}]):
            s3.put_bucket_policy(Bucket="site", Policy=json.dumps({"Statement": statements}))
            assert fetch(url).status == 200
            for header in {"X_Forwarded_For": "127.0.0.2"}, {"Forwarded": "for=192.0.2.1"}, {"X_Real_IP": "192.0.2.1"}:
                assert fetch(url, **header).status == 403, (statements, header)
        s3.put_bucket_policy(Bucket="site", Policy=public_policy("site"))
        assert fetch(url, X_Forwarded_For="192.0.2.1").status == 200
        log = next(cluster.directory.glob("node-1/*log"))
        wait_for("the check", lambda: "doesn't trust the proxy at 127.0.0.1" in log.read_text(), seconds=60)


def test_plain_http_takes_no_token_once_acme_is_on(tmp_path):
    with Cluster(tmp_path, nodes=1) as cluster:
        user, plain = cluster.add_user(), {"X_Forwarded_Proto": "http"}
        user.send("GET", "me", **plain)
        # Nothing listens there, so no certificate arrives.
        cluster.configure("acme", host="files.example.org", directory="https://127.0.0.1:1/directory")
        wait_for("the refusal", lambda: "https-required" in str(user.send("GET", "me", status=None, **plain)))
        user.send("GET", "me")

        s3 = connect(cluster)
        s3.meta.events.register("before-sign", lambda request, **_: request.headers.add_header("X-Forwarded-Proto", "http"))
        s3.create_bucket(Bucket="signed")

"""A cluster in Berlin sends downloads to a cache node in Sydney. `NearestCacheTests` has the rules."""

import json
import os
import subprocess
import sys
import urllib.request

import pytest

from s3.client import connect, fetch
from s3.test_cloudfront import RSA, Site
from support.cluster import PROGRAM, Cluster, wait_for
from support.geoip import city, database

CLIENT = "203.0.113.7"
MELBOURNE, PARIS = (database({"203.0.113.0/24": city(*degrees)}) for degrees in [(-37.81, 144.96), (48.86, 2.35)])


@pytest.mark.long
def test_downloads_follow_a_database_that_is_missing_truncated_and_replaced(tmp_path):
    path = tmp_path / "city.mmdb"
    options = ("--geoip-database", path, "--location", "52.52,13.4", "--trusted-proxies", "127.0.0.1")
    with Cluster(tmp_path / "cluster", 1, options) as cluster:
        cluster.invite(2, "--roles", "cache", host="127.0.0.2")
        cluster.start(2)
        cache = f"http://{cluster.setting(2, 'edge')}"
        assert "latitude" in cluster.admin("cache", "set", "2", "--location", "151.21,-33.87", fails=True)
        assert cluster.admin("cache", "set", "2", "--location", "-33.87,151.21").endswith(
            "links redirected, location -33.87,151.21")
        s3 = connect(cluster)
        s3.create_bucket(Bucket="site")
        s3.put_object(Bucket="site", Key="a", Body=b"content")
        s3.put_bucket_policy(Bucket="site", Policy=json.dumps({"Version": "2012-10-17", "Statement": [
            {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::site/*"}]}))

        def ask(*words):
            return subprocess.run([PROGRAM, *words, "--admin", cluster.setting(1, "admin")],
                                  capture_output=True, text=True, timeout=60).stdout

        def source():
            request = urllib.request.Request(f"{cluster.url()}/site/a", headers={"X-Forwarded-For": CLIENT})
            with urllib.request.urlopen(request, timeout=30) as response:
                assert response.read() == b"content"
                return response.url.removesuffix("/site/a")

        wait_for("the health check", lambda: "geoip_failing" in ask("status"))
        assert source() == cluster.url()

        path.write_bytes(MELBOURNE)
        wait_for("the redirect", lambda: source() == cache, seconds=40)
        route = ask("cache", "route", CLIENT)
        assert f"public objects: node 2, {cache} (nearest, 713 km)\n" in route
        assert "signed-in users: the cluster\n  not node 2: --signed-in is off\n" in route

        path.write_bytes(b"")
        wait_for("the report", lambda: source() == cache and "it is empty" in ask("cache", "route", CLIENT))
        assert source() == cache

        (tmp_path / "new").write_bytes(PARIS)
        (tmp_path / "new").rename(path)
        wait_for("the update", lambda: source() == cluster.url())
        wait_for("the check clears", lambda: "geoip_failing" not in ask("status"))


@pytest.mark.long
def test_s3_tools_curl_and_requests_with_credentials_stay_at_the_cluster(tmp_path):
    path = tmp_path / "city.mmdb"
    path.write_bytes(database({"127.0.0.0/8": city(-37.81, 144.96)}))
    with Cluster(tmp_path / "cluster", 1, ("--geoip-database", path, "--location", "52.52,13.4")) as cluster:
        cluster.invite(2, "--roles", "cache", host="127.0.0.2")
        cluster.start(2)
        cluster.admin("cache", "set", "2", "--location", "-33.87,151.21", "--signed-in", "on")
        site = Site(cluster, tmp_path)
        site.s3.put_object(Bucket=site.bucket, Key="open", Body=b"open", ACL="public-read")
        url, name = f"{site.root}/open", f"{site.bucket}/open"

        def is_redirected(target, **headers):
            with urllib.request.urlopen(urllib.request.Request(target, headers=headers), timeout=30) as response:
                assert response.read() == b"open"
                return response.url != target

        wait_for("the redirect", lambda: is_redirected(url + "?fbclid=1"), seconds=40)
        assert fetch(site.url).status == fetch(f"{site.root}/missing").status == 403

        signed = site.add_signer(RSA).canned(url)
        cookies = "; ".join("CloudFront-" + pair for pair in signed.split("?")[1].split("&"))
        presigned = site.s3.generate_presigned_url("get_object", {"Bucket": site.bucket, "Key": "open"})
        assert not (is_redirected(url, Cookie=cookies) or is_redirected(signed) or is_redirected(presigned))

        for command in [
            ["curl", "-sS", url],
            [sys.executable, "-m", "awscli", "--no-sign-request", "--endpoint-url", cluster.url(),
             "s3", "cp", f"s3://{name}", "-"],
            ["rclone", "--config", os.devnull, "--s3-provider", "Other", "--s3-endpoint", cluster.url(),
             "cat", "--no-traverse", "--files-from", "-", f":s3:{site.bucket}"],
        ]:
            output = subprocess.check_output(command, input=b"open\n", env={"PATH": os.environ["PATH"]}, timeout=60)
            assert output == b"open"
        assert is_redirected(url)

"""Equal requests for an object hit at a cache node, and a hit skips no check."""

import contextlib
import http.client
import json
import urllib.parse

import pytest
from botocore.config import Config

from s3.client import Response, connect
from s3.test_cloudfront import KEYS, RSA, Site
from support.cluster import wait_for
from support.distant_cache import ClusterWithCache, DistantNetwork

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    directory = tmp_path_factory.mktemp("cluster")
    with DistantNetwork(0.01) as network, ClusterWithCache(directory, network, nodes=1) as running:
        yield running


@pytest.fixture
def site(cluster, tmp_path):
    return Site(cluster, tmp_path)


def send(url, method="GET", source="127.0.0.1", **headers):
    """Sends a request from the address `source`, and follows no redirect."""
    host = urllib.parse.urlsplit(url).netloc
    with contextlib.closing(http.client.HTTPConnection(host, timeout=60, source_address=(source, 0))) as connection:
        connection.request(method, url.split(host, 1)[1], headers=headers)
        response = connection.getresponse()
        return Response(response.status, response.read(), response.headers)


def is_hit(url, **options):
    return "; hit" in send(url, **options).headers.get("Cache-Status", "")


def wait_for_hit(url, **options):
    wait_for("a hit", lambda: is_hit(url, **options))


def cookies(link):
    return "; ".join("CloudFront-" + pair for pair in link.split("?")[1].split("&"))


def presign(cluster, bucket, version="s3v4", **key):
    config = Config(signature_version=version, s3={"addressing_style": "path"})
    s3 = connect(cluster, endpoint_url=cluster.cache_url, config=config, **key)
    return s3.generate_presigned_url("get_object", {"Bucket": bucket, "Key": KEYS[0]})


def test_a_public_object_hits_with_any_tracking_parameter(cluster, site):
    site.s3.put_object_acl(Bucket=site.bucket, Key=KEYS[0], ACL="public-read")
    url = cluster.cache_url + site.path
    wait_for_hit(url + "?fbclid=1")
    assert is_hit(url) and is_hit(url + "?fbclid=2") and is_hit(url + "?invented")
    assert send(url + "?fbclid=1&response-content-type=text/html").status == 400
    site.s3.put_object_acl(Bucket=site.bucket, Key=KEYS[0], ACL="private")
    wait_for("the object is private", lambda: send(url + "?fbclid=1").status == 307)
    assert send(url + "?fbclid=3").headers["Location"].endswith("?fbclid=3")


def test_signed_cookies_hit_only_in_their_network_and_until_they_expire(cluster, site):
    url, signer = cluster.cache_url + site.path, site.add_signer(RSA)
    bound = cookies(signer.custom(url, url, ip_address="127.0.0.1/32"))
    wait_for_hit(url, Cookie=bound)
    assert send(url, Cookie=bound, source="127.0.0.3").status == 403
    assert send(url).status == 307
    brief = cookies(signer.canned(url, seconds=8))
    wait_for_hit(url, Cookie=brief)
    wait_for("the cookies expire", lambda: send(url, Cookie=brief).status == 403)


@pytest.mark.parametrize("version", ["s3", "s3v4"])
def test_a_presigned_url_hits_until_its_key_is_disabled(cluster, site, version):
    key, secret = site.env["HOLDFAST_KEY"], site.env["HOLDFAST_SECRET"]
    url = presign(cluster, site.bucket, version, aws_access_key_id=key, aws_secret_access_key=secret)
    wait_for_hit(url)
    cluster.admin("key", "disable", key)
    wait_for("the URL is refused", lambda: b"InvalidAccessKeyId" in send(url).body)


def test_a_presigned_url_hits_until_its_key_expires(cluster, site):
    key = json.loads(cluster.admin("key", "create", site.owner, "--bucket", site.bucket, "--expires", "8s", "--json"))
    url = presign(cluster, site.bucket, aws_access_key_id=key["key"], aws_secret_access_key=key["secret"])
    wait_for_hit(url)
    wait_for("the URL is refused", lambda: b"InvalidAccessKeyId" in send(url).body)

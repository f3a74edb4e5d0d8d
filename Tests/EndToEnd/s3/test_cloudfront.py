"""URLs and cookies from botocore's unmodified CloudFrontSigner."""

import datetime
import json
import subprocess
import urllib.parse

import pytest
from botocore.signers import CloudFrontSigner

from s3.client import connect, fetch
from support.cluster import PROGRAM, unique

pytestmark = pytest.mark.ci

KEYS = ["a b/ü.txt", "a b/c.txt", "other.txt"]
RSA = ["genrsa"]
ECDSA = ["ecparam", "-name", "prime256v1", "-genkey", "-noout"]


def openssl(*arguments, text=None):
    return subprocess.run(["openssl", *arguments], input=text, capture_output=True, check=True).stdout


def after(seconds):
    return datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=seconds)


def opens(url, **options):
    response = fetch(url, **options)
    assert response.status == 403 or (response.status, response.body) == (200, b"signed"), response
    return response.status == 200


class Signer:
    """Signs with the private key in a file."""

    def __init__(self, key_id, key_file, digest="sha1"):
        self.key_id, self.key_file = key_id, key_file
        self.signer = CloudFrontSigner(key_id, lambda text: openssl("dgst", f"-{digest}", "-sign", key_file, text=text))

    def canned(self, url, seconds=600):
        return self.signer.generate_presigned_url(url, after(seconds))

    def custom(self, resource, url, **conditions):
        policy = self.signer.build_policy(resource, after(600), **conditions)
        return self.signer.generate_presigned_url(url, policy=policy)


class Site:
    """A new owner with a bucket that has `KEYS`. `url` is that of the first key."""

    def __init__(self, cluster, directory):
        self.cluster, self.directory = cluster, directory
        self.owner, self.bucket = unique("owner"), unique("signed")
        key = json.loads(cluster.admin("key", "create", self.owner, "--json"))
        self.s3 = connect(cluster, aws_access_key_id=key["key"], aws_secret_access_key=key["secret"])
        self.env = cluster.env | {"HOLDFAST_KEY": key["key"], "HOLDFAST_SECRET": key["secret"]}
        self.s3.create_bucket(Bucket=self.bucket)
        for name in KEYS:
            self.s3.put_object(Bucket=self.bucket, Key=name, Body=b"signed")
        self.path = urllib.parse.quote(f"/{self.bucket}/{KEYS[0]}")
        self.root, self.url = f"{cluster.url()}/{self.bucket}", cluster.url() + self.path

    def add_signer(self, generator, *options, digest="sha1"):
        """Registers a new key pair, and waits until every edge knows it."""
        key_id = unique("K").upper()
        private, public = self.directory / f"{key_id}.pem", self.directory / f"{key_id}.pub"
        openssl(*generator, "-out", private)
        openssl("pkey", "-in", private, "-pubout", "-out", public)
        self.cluster.admin("key", "add-signer", public, "--owner", self.owner, "--id", key_id, *options)
        signer = Signer(key_id, private, digest)
        self.cluster.wait_at_every_edge("the edge knows the signer", lambda url: opens(signer.canned(url + self.path)))
        return signer


@pytest.fixture(scope="session")
def site(cluster, tmp_path_factory):
    return Site(cluster, tmp_path_factory.mktemp("keys"))


@pytest.fixture(scope="session")
def rsa(site):
    return site.add_signer(RSA)


@pytest.fixture(scope="session")
def ecdsa(site):
    """A signer that must use SHA-256, and is limited to the folder `a b`."""
    return site.add_signer(ECDSA, "--sha256", "--prefix", f"{site.bucket}/a b/", digest="sha256")


@pytest.mark.short
def test_a_canned_policy_allows_reading_one_url(site, rsa):
    link = rsa.canned(f"{site.url}?size=large")
    assert opens(link) and fetch(link, "HEAD").status == 200
    assert not opens(link.replace("size=large", "size=small")) and not opens(link.replace("%C3%BC", "c"))
    assert fetch(link, "PUT").status == fetch(link, "DELETE").status == 403
    assert fetch(link, Authorization="AWS4-HMAC-SHA256 Credential=a").status == 400


def test_a_link_expires_and_is_not_cached_beyond_that(site, rsa):
    assert fetch(rsa.canned(site.url)).headers["Cache-Control"] == "private, max-age=60"
    caching = fetch(rsa.canned(site.url, 20)).headers["Cache-Control"]
    assert 0 < int(caching.removeprefix("private, max-age=")) <= 20
    assert not opens(rsa.canned(site.url, -1))


def test_a_signature_must_come_from_the_key_that_it_names(site, rsa, ecdsa):
    for key_id in (ecdsa.key_id, "UNKNOWN"):
        assert not opens(Signer(key_id, rsa.key_file).canned(site.url))


def test_a_signer_cannot_open_the_buckets_of_another_owner(cluster, rsa, s3, bucket):
    s3.put_object(Bucket=bucket, Key="a", Body=b"signed")
    url = f"{cluster.url()}/{bucket}/a"
    assert not opens(rsa.canned(url)) and not opens(rsa.custom("http*://*", url))


def test_the_signed_url_is_the_one_that_the_client_sees(cluster, site, rsa):
    assert opens(rsa.canned(cluster.url(scheme="https") + site.path), ca_file=cluster.env["HOLDFAST_CA"])
    # A proxy terminates TLS, and forwards the Host header.
    forwarded = rsa.canned(f"https://files.example.com{site.path}").replace("https://files.example.com", cluster.url())
    assert opens(forwarded, Host="files.example.com") and not opens(forwarded)


def test_a_custom_policy_limits_paths_networks_and_the_start_time(site, rsa):
    folder = f"{site.root}/a%20b/*"
    assert opens(rsa.custom(folder, site.url)) and opens(rsa.custom(folder, f"{site.root}/a%20b/c.txt"))
    assert opens(rsa.custom(folder, site.url, ip_address="127.0.0.0/8", date_greater_than=after(-60)))
    assert not opens(rsa.custom(folder, f"{site.root}/other.txt"))
    assert not opens(rsa.custom(folder, f"{site.root}/a%20b/%2e%2e/other.txt"))
    assert not opens(rsa.custom(folder, site.url, ip_address="192.0.2.0/24"))
    assert not opens(rsa.custom(folder, site.url, date_greater_than=after(300)))


def test_a_key_can_require_sha256_and_be_limited_to_a_prefix(site, ecdsa):
    assert opens(ecdsa.canned(site.url)) and opens(ecdsa.canned(site.url) + "&Hash-Algorithm=SHA256")
    assert not opens(Signer(ecdsa.key_id, ecdsa.key_file, "sha1").canned(site.url))
    assert not opens(ecdsa.custom("*", f"{site.root}/other.txt"))


def test_signed_cookies_work_like_signed_urls(site, rsa):
    def cookies(link):
        parameters = urllib.parse.parse_qsl(urllib.parse.urlsplit(link).query)
        return "; ".join(["theme=dark"] + [f"CloudFront-{name}={value}" for name, value in parameters])

    assert opens(site.url, Cookie=cookies(rsa.canned(site.url))) and not opens(site.url)
    folder = cookies(rsa.custom(f"{site.root}/a%20b/*", site.url))
    assert opens(site.url, Cookie=folder) and opens(f"{site.url}?any=query", Cookie=folder)
    assert not opens(f"{site.root}/other.txt", Cookie=folder)
    # An S3 signature takes precedence over cookies.
    assert opens(site.s3.generate_presigned_url("get_object", {"Bucket": site.bucket, "Key": KEYS[2]}), Cookie=folder)


@pytest.mark.short
def test_revoking_a_link_or_a_key_affects_no_others(cluster, site, ecdsa):
    def holdfast_link(*arguments):
        return subprocess.run([PROGRAM, "link", *arguments], env=site.env, timeout=60).returncode

    signer = site.add_signer(RSA)
    first, second = signer.canned(site.url, 500), signer.canned(site.url, 600)
    assert holdfast_link("show", first) == holdfast_link("revoke", first) == 0
    cluster.wait_at_every_edge("the link is revoked", lambda url: not opens(
        first.replace(cluster.url(), url), Host=cluster.proxy.address))
    assert holdfast_link("show", first) == 5
    assert opens(second)

    cluster.admin("key", "revoke", signer.key_id)
    cluster.wait_at_every_edge("the key is revoked", lambda url: not opens(signer.canned(url + site.path)))
    assert opens(ecdsa.canned(site.url))

"""Links that botocore's CloudFrontSigner signs, with nothing changed but the host, at the edges that the
environment names.

usage: signed_links.py DIRECTORY PROGRAM CLUSTER      for files of its own; holdfast; the cluster's directory
"""

import datetime
import json
import os
import ssl
import subprocess
import sys
import time
import urllib.error
import urllib.parse
import urllib.request

import boto3
from botocore.config import Config
from botocore.signers import CloudFrontSigner

directory, program, cluster = sys.argv[1:]
edges = os.environ["HOLDFAST_EDGES"].split(",")
PATIENCE = 60  # Seconds for what must happen some time.
trusting = ssl.create_default_context(cafile=os.environ["HOLDFAST_CA"])


def run(*words, data=None):
    return subprocess.run(words, input=data, stdout=subprocess.PIPE, check=True).stdout


def holdfast(*words):
    return run(program, "key", *words, "--dir", cluster).decode()


def new_pair(name, *make):
    """The files of a new private key and of its public half."""
    private, public = (os.path.join(directory, f"{name}.{end}") for end in ("pem", "pub"))
    run("openssl", *make, "-out", private)
    run("openssl", "pkey", "-in", private, "-pubout", "-out", public)
    return private, public


def signer(key_id, private, digest="sha1"):
    return CloudFrontSigner(
        key_id, lambda text: run("openssl", "dgst", f"-{digest}", "-sign", private, data=text))


def visit(url, method="GET", **headers):
    request = urllib.request.Request(url, method=method, headers=headers)
    try:
        with urllib.request.urlopen(request, context=trusting) as answer:
            return answer.status, answer.read(), answer.headers
    except urllib.error.HTTPError as error:
        return error.code, error.read(), error.headers


def opens(url, **headers):
    status, body, _ = visit(url, **headers)
    assert status in (200, 403), (status, body)
    return status == 200 and body == b"signed"


def client(key=None, secret=None):
    return boto3.client("s3", endpoint_url=edges[0], aws_access_key_id=key, aws_secret_access_key=secret,
                        config=Config(s3={"addressing_style": "path"}))


def after(seconds):
    return datetime.datetime.fromtimestamp(int(time.time()) + seconds, datetime.timezone.utc)


# Two owners, each with a bucket; the signers are the first one's.
s3 = client()
owner = next(line["owner"] for line in map(json.loads, holdfast("list", "--json").splitlines())
             if line["key"] == os.environ["AWS_ACCESS_KEY_ID"])
made = json.loads(holdfast("create", "somebody-else", "--json"))
for access, bucket in ((s3, "signed"), (client(made["key"], made["secret"]), "foreign")):
    access.create_bucket(Bucket=bucket)
    for name in ("a b/ü.txt", "a b/c.txt", "other.txt"):
        access.put_object(Bucket=bucket, Key=name, Body=b"signed")

rsa, rsa_public = new_pair("rsa", "genrsa")
ec, ec_public = new_pair("ec", "ecparam", "-name", "prime256v1", "-genkey", "-noout")
holdfast("add-signer", rsa_public, "--owner", owner, "--id", "K2JCJMDEHXQW5F")
holdfast("add-signer", ec_public, "--owner", owner, "--id", "ON-P256", "--sha256", "--prefix", "signed/a b/")
path = urllib.parse.quote("signed/a b/ü.txt")
url = f"{edges[0]}/{path}"


def until(wanted, link):
    """Waits for what the edges learn soon."""
    deadline = time.monotonic() + PATIENCE
    while opens(link) != wanted:
        assert time.monotonic() < deadline, f"{link} opens: {not wanted}"
        time.sleep(0.1)


# A canned policy: this one URL, for a while, for GET and HEAD.
by_rsa = signer("K2JCJMDEHXQW5F", rsa)
for edge in edges:
    until(True, by_rsa.generate_presigned_url(f"{edge}/{path}", after(600)))
    link = by_rsa.generate_presigned_url(f"{edge}/{path}?size=large", after(600))
    status, body, headers = visit(link)
    assert (status, body) == (200, b"signed"), (status, body)
    assert headers["Cache-Control"] == "private, max-age=60", headers
    assert visit(link, method="HEAD")[0] == 200
    assert not opens(link.replace("large", "small")) and not opens(link.replace("%C3%BC", "c"))
    assert visit(link, method="PUT")[0] == visit(link, method="DELETE")[0] == 403
    assert visit(link, Authorization="AWS4-HMAC-SHA256 Credential=a")[0] == 400
short = visit(by_rsa.generate_presigned_url(url, after(20)))[2]["Cache-Control"]
assert 0 < int(short.removeprefix("private, max-age=")) <= 20, short
assert not opens(by_rsa.generate_presigned_url(url, after(-1)))
assert not opens(signer("ON-P256", rsa).generate_presigned_url(url, after(600)))
assert not opens(signer("UNKNOWN", rsa).generate_presigned_url(url, after(600)))
assert not opens(by_rsa.generate_presigned_url(f"{edges[0]}/foreign/other.txt", after(600)))

# Over HTTPS, and behind a proxy that ends it: what counts is the URL that the client has.
secure = urllib.parse.urlsplit(edges[0])
secure = f"https://{secure.hostname}:{secure.port + 400}/{path}"
assert opens(by_rsa.generate_presigned_url(secure, after(600)))
public = by_rsa.generate_presigned_url(f"https://files.example.com/{path}", after(600))
behind = public.replace("https://files.example.com", edges[1])
assert opens(behind, Host="files.example.com") and not opens(behind)

# A custom policy: all that a wildcard names, from a time on, from a network.
def custom(resource, link=url, signer=by_rsa, **conditions):
    policy = signer.build_policy(resource, after(600), **conditions)
    return signer.generate_presigned_url(link, policy=policy)


folder = f"{edges[0]}/signed/a%20b/*"
assert opens(custom(folder)) and opens(custom(folder, url.replace("%C3%BC", "c")))
assert opens(custom(folder, ip_address="127.0.0.0/8", date_greater_than=after(-60)))
assert not opens(custom(folder, f"{edges[0]}/signed/other.txt"))
assert not opens(custom(folder, f"{edges[0]}/signed/a%20b/%2e%2e/other.txt"))
assert not opens(custom(folder, ip_address="192.0.2.0/24"))
assert not opens(custom(folder, date_greater_than=after(300)))
assert not opens(custom("http*://*", f"{edges[0]}/foreign/other.txt"))

# ECDSA, by a key that SHA-1 is not good enough for, and that is bound to a folder.
by_ec = signer("ON-P256", ec, "sha256")
assert opens(by_ec.generate_presigned_url(url, after(600)) + "&Hash-Algorithm=SHA256")
assert opens(by_ec.generate_presigned_url(url, after(600)))
assert not opens(signer("ON-P256", ec).generate_presigned_url(url, after(600)))
assert not opens(custom("*", f"{edges[0]}/signed/other.txt", by_ec))


# The same as cookies, which a browser sends with whatever it asks for.
def cookies(link):
    parameters = urllib.parse.parse_qsl(urllib.parse.urlsplit(link).query)
    return "; ".join(["theme=dark"] + [f"CloudFront-{name}={value}" for name, value in parameters])


jar = cookies(custom(folder))
assert opens(url, Cookie=jar) and opens(url + "?any=query", Cookie=jar)
assert not opens(f"{edges[0]}/signed/other.txt", Cookie=jar)
assert opens(url, Cookie=cookies(by_rsa.generate_presigned_url(url, after(600)))) and not opens(url)
presigned = s3.generate_presigned_url("get_object", {"Bucket": "signed", "Key": "other.txt"})
assert opens(presigned, Cookie=jar), "a cookie stood in the way of a signature for S3"

# What was signed is withdrawn under its terms, whoever signs them again; without its key all of it.
first, second = (by_rsa.generate_presigned_url(url, after(seconds)) for seconds in (500, 600))
run(program, "link", "show", first)
run(program, "link", "revoke", first)
until(False, first)
assert subprocess.run([program, "link", "show", first], stdout=subprocess.DEVNULL).returncode == 5
assert opens(second)
holdfast("revoke", "K2JCJMDEHXQW5F")
for edge in edges:
    until(False, by_rsa.generate_presigned_url(f"{edge}/{path}", after(600)))
assert opens(by_ec.generate_presigned_url(url, after(600)))

print("stock signers open what they may")

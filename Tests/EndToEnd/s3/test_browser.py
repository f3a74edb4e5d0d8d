"""Chromium uses presigned URLs, forms and signed URLs from a page of another origin."""

import base64
import hashlib
import json
import os

import pytest
from playwright.sync_api import Error

from s3.client import connect, fetch, read
from support.cluster import PROGRAM
from support.pages import open_page
from support.webdav import run

# Sends a request from the page. With `form`, the body becomes that form's file.
FETCH = """async ({url, method, headers, body, form}) => {
    body &&= Uint8Array.from(atob(body), character => character.charCodeAt(0));
    if (form) {
        const data = new FormData();
        for (const [name, value] of Object.entries(form)) data.append(name, value);
        data.append("file", new File([body], "photo.jpg", {type: "image/jpeg"}));
        body = data;
    }
    const response = await fetch(url, {method, headers, body: method === "GET" ? undefined : body});
    const digest = await crypto.subtle.digest("SHA-256", await response.arrayBuffer());
    return {status: response.status, etag: response.headers.get("ETag"), sha256: [...new Uint8Array(digest)]};
}"""


@pytest.fixture
def page(browser, tmp_path):
    with open_page(browser, tmp_path) as opened:
        yield opened


@pytest.fixture
def cors_bucket(cluster, s3, bucket, page):
    """A bucket whose CORS rules allow the page's origin at every edge."""
    origin = page.url.rstrip("/")
    s3.put_bucket_cors(Bucket=bucket, CORSConfiguration={"CORSRules": [{
        "AllowedOrigins": [origin], "AllowedMethods": ["GET", "PUT", "POST"], "AllowedHeaders": ["*"],
        "ExposeHeaders": ["ETag"]}]})
    cluster.wait_at_every_edge("the edge knows the CORS rules", lambda url: fetch(
        f"{url}/{bucket}/a", "OPTIONS", Origin=origin, Access_Control_Request_Method="PUT").status == 200)
    return bucket


def send(page, url, method="GET", body=b"", form=None, **headers):
    encoded = base64.b64encode(body).decode()
    return page.evaluate(FETCH, {"url": url, "method": method, "headers": headers, "body": encoded, "form": form})


def expect_content(page, url, content):
    # Ranges come first, because afterwards the browser's cache could answer them.
    ranges = {"10-19": content[10:20], "5-": content[5:], "-7": content[-7:]} if content else {}
    for span, part in ranges.items():
        response = send(page, url, Range=f"bytes={span}")
        assert (response["status"], bytes(response["sha256"])) == (206, hashlib.sha256(part).digest()), span
    response = send(page, url)
    assert (response["status"], bytes(response["sha256"])) == (200, hashlib.sha256(content).digest())


def link(cluster, path):
    return run(PROGRAM, "link", "--expires", "10m", "--edges", cluster.url(), path, env=cluster.env).strip()


@pytest.mark.ci
def test_a_page_uploads_and_downloads_by_presigned_urls_over_http_and_https(cluster, s3, page, cors_bucket):
    writer, reader = s3, connect(cluster, "https")
    for key, size in {"a.txt": 11, "b/c d+é.bin": 300_000, "b/e/f": 2_000_000, "b/empty": 0}.items():
        content, name = os.urandom(size), {"Bucket": cors_bucket, "Key": key}
        url = writer.generate_presigned_url("put_object", name | {"ContentType": "text/x-page"})
        response = send(page, url, "PUT", content, **{"Content-Type": "text/x-page"})
        assert (response["status"], response["etag"]) == (200, f'"{hashlib.md5(content).hexdigest()}"')
        assert read(s3, cors_bucket, key) == content
        expect_content(page, reader.generate_presigned_url("get_object", name), content)
        writer, reader = reader, writer


def test_a_page_uploads_by_a_form_and_downloads_by_a_signed_url(cluster, s3, page, cors_bucket):
    content, fields = os.urandom(70_000), {"success_action_status": "201"}
    form = s3.generate_presigned_post(
        cors_bucket, "${filename}", Fields=fields, Conditions=[fields, ["content-length-range", 1, 100_000]])
    assert send(page, form["url"], "POST", content, form["fields"])["status"] == 201
    assert read(s3, cors_bucket, "photo.jpg") == content
    expect_content(page, link(cluster, f"{cors_bucket}/photo.jpg"), content)


def test_without_cors_rules_a_page_cannot_read_an_object_but_a_link_opens_it(cluster, s3, page, bucket):
    text, name = "Grüße an <b>alle</b>", {"Bucket": bucket, "Key": "note.txt"}
    s3.put_object(**name, Body=text.encode(), ContentType="text/plain; charset=utf-8")
    with pytest.raises(Error, match="Failed to fetch"):
        send(page, s3.generate_presigned_url("get_object", name))
    page.goto(link(cluster, f"{bucket}/note.txt"))
    assert page.inner_text("body") == text


def test_a_public_bucket_named_like_the_presigned_api_keeps_its_objects_and_cors_rules(cluster, s3, page):
    key = "v1/files/" + hashlib.sha256(b"kept").hexdigest()
    s3.create_bucket(Bucket="dropbox")
    s3.put_object(Bucket="dropbox", Key=key, Body=b"kept")
    s3.put_bucket_policy(Bucket="dropbox", Policy=json.dumps({"Version": "2012-10-17", "Statement": [{
        "Effect": "Allow", "Principal": "*", "Action": ["s3:GetObject", "s3:PutObject"], "Resource": "arn:aws:s3:::dropbox/*",
        "Condition": {"IpAddress": {"aws:SourceIp": "127.0.0.0/8"}}}]}))
    cluster.wait_at_every_edge("the object is public", lambda url: fetch(f"{url}/dropbox/{key}").status == 200)
    url = f"{cluster.url(0)}/dropbox/{key}"
    # The browser remembers this call's preflight, and sends the next PUT without one.
    assert send(page, url, "PUT", Authorization="Bearer none")["status"] == 401
    for method in ("GET", "PUT"):
        with pytest.raises(Error, match="Failed to fetch"):
            send(page, url, method, b"forged")
    assert s3.get_object(Bucket="dropbox", Key=key)["Body"].read() == b"kept"

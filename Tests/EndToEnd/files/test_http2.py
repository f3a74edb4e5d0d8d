"""HTTP/2 with real clients, directly at a node."""

import hashlib
import os
import signal
import subprocess

import pytest

from support.cluster import unique, wait_for
from web.visitor import png


def origin(cluster):
    return f"https://{cluster.setting(1, 'https')}"


def curl_command(user, path, *options):
    return ["curl", "-sS", "--noproxy", "*", "--cacert", user.cluster.env["HOLDFAST_CA"], "--oauth2-bearer", user.token,
            "-w", "%{stderr}%{http_version} %{http_code}", *options, f"{origin(user.cluster)}/v1/{path}"]


def curl(user, path, *options, input=None):
    """Returns the HTTP version with the status, and the body."""
    result = subprocess.run(curl_command(user, path, *options), input=input, capture_output=True, timeout=60)
    return result.stderr.decode(), result.stdout


@pytest.mark.short
def test_curl_uploads_and_downloads(user, tmp_path):
    content = os.urandom(10_000_000)
    (tmp_path / "file").write_bytes(content)
    path = f"content/{user.name}/file"
    assert curl(user, path, "-T", tmp_path / "file", "-H", "Expect: 100-continue")[0] == "2 201"
    assert curl(user, path) == ("2 200", content)
    assert curl(user, path, "--http1.1") == ("1.1 200", content)
    assert curl(user, path, "--tls-max", "1.2", "-r", "5-9") == ("2 206", content[5:10])
    assert b"content-length: 10000000\r\n" in curl(user, path, "--head")[1]
    # Neither the length of this upload nor that of the compressed download is declared.
    assert curl(user, f"{path}.txt", "-T", "-", input=b"text\n" * 100_000)[0] == "2 201"
    assert curl(user, f"{path}.txt", "--compressed") == ("2 200", b"text\n" * 100_000)


def test_curl_sees_the_refusal_of_a_large_upload(user, tmp_path):
    (tmp_path / "file").write_bytes(bytes(10_000_000))
    assert curl(user, f"content/{unique('nobody')}/file", "-T", tmp_path / "file")[0] == "2 404"


def test_a_signature_of_s3_covers_the_authority(cluster):
    key = f"{cluster.env['AWS_ACCESS_KEY_ID']}:{cluster.env['AWS_SECRET_ACCESS_KEY']}"
    result = subprocess.run(
        ["curl", "-sS", "--noproxy", "*", "--cacert", cluster.env["HOLDFAST_CA"], "-u", key, "-o", os.devnull,
         "--aws-sigv4", "aws:amz:holdfast-1:s3", "-H", f"x-amz-content-sha256: {hashlib.sha256().hexdigest()}",
         "-w", "%{http_version} %{http_code}", f"{origin(cluster)}/"], capture_output=True, text=True, timeout=60)
    assert result.stdout == "2 200", result


def test_h2load_gets_every_response_on_many_streams(user):
    user.send("PUT", f"content/{user.name}/file", os.urandom(200_000), status=201)
    report = subprocess.run(
        ["h2load", "-n", "1000", "-c", "2", "-m", "128", "-H", f"Authorization: Bearer {user.token}",
         f"{origin(user.cluster)}/v1/content/{user.name}/file"], capture_output=True, text=True, timeout=120).stdout
    assert "Application protocol: h2" in report and "1000 2xx" in report and "(200000000) data" in report, report


@pytest.mark.long
def test_a_download_outlasts_a_graceful_shutdown(own_cluster, tmp_path):
    user, content, copy = own_cluster.add_user(), os.urandom(60_000_000), tmp_path / "copy"
    user.send("PUT", f"content/{user.name}/file", content, status=201)
    with subprocess.Popen(curl_command(user, f"content/{user.name}/file", "--limit-rate", "20M", "-o", copy)) as download:
        wait_for("the download has begun", copy.exists)
        own_cluster.kill(1, signal.SIGTERM)
        assert download.wait(60) == 0
    assert copy.read_bytes() == content
    assert own_cluster.processes[1].wait(60) == 0


@pytest.mark.long
def test_chromium_loads_500_thumbnails_at_once_on_one_connection(user, browser):
    file = user.send("PUT", f"content/{user.name}/photo.png", png(60, 40), status=201)
    user.send("GET", f"files/{file['id']}/thumbnail")
    with browser.new_context(
            ignore_https_errors=True, extra_http_headers={"Authorization": f"Bearer {user.token}"}) as context:
        page, responses = context.new_page(), []
        page.goto(f"{origin(user.cluster)}/ui/")
        devtools = context.new_cdp_session(page)
        devtools.on("Network.responseReceived", lambda event: responses.append(event["response"]))
        devtools.send("Network.enable")
        devtools.send("Network.setCacheDisabled", {"cacheDisabled": True})
        statuses = page.evaluate(
            "url => Promise.all(Array.from({length: 500}, () => fetch(url).then(response => response.status)))",
            f"/v1/files/{file['id']}/thumbnail")
    assert statuses == [200] * 500
    used = {(response["protocol"], response["connectionId"]) for response in responses if "thumbnail" in response["url"]}
    assert [protocol for protocol, _ in used] == ["h2"]

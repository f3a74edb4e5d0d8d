"""Thumbnails for Nextcloud's mobile apps. They need a real image decoder, which simulated nodes lack."""

import base64
import urllib.parse
import urllib.request

import pytest

from support.webdav import home, png, propfind


def basic_authorization(user):
    return {"Authorization": "Basic " + base64.b64encode(f"{user.name}:{user.token}".encode()).decode()}


@pytest.fixture
def image(user):
    """Uploads an image as the apps do, and returns a function that reads one of its properties."""
    path = home(user) + "a b.png"
    user.send("PUT", path, png(), status=201, Content_Type="application/octet-stream")
    return lambda name: propfind(user, path, name)[path].text


def test_a_thumbnail_is_found_by_file_id_and_by_path(user, image):
    assert (image("d:getcontenttype"), image("nc:has-preview")) == ("image/png", "true")
    for query in f"?fileId={image('oc:fileid')}", ".png?file=%2Fa+b.png":
        # `Client.send` would escape the plus sign.
        request = urllib.request.Request(
            f"{user.url}/index.php/core/preview{query}&x=64&y=64", headers=basic_authorization(user))
        with urllib.request.urlopen(request) as response:
            assert response.headers["Content-Type"] == "image/jpeg" and 0 < len(response.read()) < 20_000


@pytest.mark.parametrize("app", ["(Android) Nextcloud-android/35.0.0", "(iOS) Nextcloud-iOS/35.2.1"])
def test_a_mobile_app_revalidates_a_cached_thumbnail(user, image, app):
    headers = {"User_Agent": f"Mozilla/5.0 {app}", **basic_authorization(user)}
    path = (f"/index.php/core/preview?fileId={image('oc:fileid')}&x=1024&y=1024&a=1&mode=cover&forceIcon=0"
            f"&mimeFallback=0&etag={urllib.parse.quote(image('d:getetag'))}")
    assert user.send("GET", path, **headers) and user.headers["Content-Type"].startswith("image/")
    user.send("GET", path, status=304, If_None_Match=user.headers["ETag"], **headers)


def test_a_text_file_has_no_thumbnail(user):
    user.send("PUT", home(user) + "text.txt", b"text", status=201)
    user.send("GET", "/index.php/core/preview.png?file=%2Ftext.txt", status=404)

"""Videos and thumbnails for Nextcloud's mobile apps, in a user's own drive, a share and a team's drive."""

import os
import urllib.request

import pytest

from support.cluster import unique, wait_for
from support.webdav import home, png, propfind, share, top_level


@pytest.fixture(params=["own", "share", "team"])
def folder(request, cluster, user):
    """The name of a folder in the user's root folder."""
    if request.param == "own":
        name = "Own"
        user.send("MKCOL", home(user) + name, status=201)
    elif request.param == "share":
        owner = cluster.add_user()
        owner.send("MKCOL", home(owner) + "Trip", status=201)
        share(owner, "Trip", user)
        name = f"Trip ({owner.name})"
    else:
        admin, team = cluster.add_user("--administrator"), unique("team")
        admin.send("POST", "teams", {"name": team}, status=201)
        admin.send("PUT", f"teams/{team}/members/{user.name}", {"role": "editor"}, status=204)
        name = f"{team} (team)"
    wait_for("the folder is listed", lambda: name in top_level(user))
    return name


def upload(user, path, content):
    """Uploads a file, and returns its numeric ID."""
    path = home(user) + path
    user.send("PUT", path, content, status=201, Content_Type="application/octet-stream")
    return propfind(user, path, "oc:fileid")[path].text


def test_a_player_seeks_in_a_video_without_credentials(user, folder):
    video = os.urandom(2 << 20)
    form = "fileId=" + upload(user, f"{folder}/a b.mov", video)
    url = user.send("POST", "/ocs/v2.php/apps/dav/api/v1/direct?format=json", form)["ocs"]["data"]["url"]
    for wanted, part in ("0-1", video[:2]), ("-1000", video[-1000:]), ("1500000-", video[1_500_000:]):
        with urllib.request.urlopen(urllib.request.Request(url, headers={"Range": f"bytes={wanted}"})) as response:
            assert (response.status, response.headers["Content-Type"]) == (206, "video/quicktime")
            assert response.read() == part


def test_a_photo_has_the_same_thumbnail_by_id_by_path_and_in_the_trash(user, folder):
    path = f"{folder}/a b.png"
    query = f"?fileId={upload(user, path, png())}&x=64&y=64"
    thumbnail = user.send("GET", "/index.php/core/preview" + query)
    assert user.headers["Content-Type"] == "image/jpeg"
    assert user.send("GET", f"/index.php/apps/files/api/v1/thumbnail/64/64/{path}") == thumbnail
    user.send("DELETE", home(user) + path, status=204)
    assert user.send("GET", "/index.php/apps/files_trashbin/preview" + query) == thumbnail

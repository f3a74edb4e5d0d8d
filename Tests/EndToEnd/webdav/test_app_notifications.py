"""Notifications and activity, as Nextcloud's apps request them."""

import urllib.parse

from support.cluster import wait_for
from support.webdav import home, propfind, top_level


def test_a_user_with_only_an_app_accepts_a_share_and_sees_its_activity(cluster):
    owner, user = cluster.add_user(), cluster.add_user()

    def ocs(path, **headers):
        return user.send("GET", f"/ocs/v2.php/apps/{path}", Accept="application/json", **headers)["ocs"]["data"]

    def offers():
        return [note for note in ocs("notifications/api/v2/notifications") if note["object_type"] == "share"]

    owner.send("MKCOL", home(owner) + "Plans", status=201)
    item = owner.send("GET", f"files?path={owner.name}/Plans")["id"]
    owner.send("POST", f"files/{item}/grants", {"username": user.name, "role": "viewer"}, status=201)
    wait_for("the notification arrives", offers)
    accept = offers()[0]["actions"][0]
    user.send(accept["type"], urllib.parse.urlsplit(accept["link"]).path)
    mount = f"Plans ({owner.name})"
    user.wait_at_every_edge("the share is mounted", lambda client: mount in top_level(client))
    assert offers() == []

    owner.send("PUT", home(owner) + "Plans/a", "text", status=201)
    (number,) = propfind(user, f"{home(user)}{mount}/a", "oc:fileid").values()
    (added,) = ocs(f"activity/api/v2/activity/filter?object_type=files&object_id={number.text}")
    assert (added["type"], added["user"], added["object_name"]) == ("file_created", owner.name, f"/{mount}/a")

    # The desktop client's dialog names the file only in the request of its sharing tab.
    desktop = {"User-Agent": "Mozilla/5.0 (Linux) mirall/3.16.7 (Nextcloud)"}
    body = '<propfind xmlns="DAV:"><prop><share-permissions xmlns="http://open-collaboration-services.org/ns"/></prop></propfind>'
    user.send("PROPFIND", f"{home(user)}{mount}/a", body, status=207, Depth="0", **desktop)
    (shown,) = ocs("activity/api/v2/activity/filter?sort=asc&object_type=files&object_id=0", **desktop)
    assert shown["subject"] == added["subject"]

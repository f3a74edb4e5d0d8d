"""What others share with a user, and the drives of their teams, as sync clients see them."""

import json
import os
import urllib.parse

from dav_client import TREE, api, passwords, properties, run, send, snapshot, sync, url, work
from files_client import edges, operate, sign_in, wait

LETTERS = ["oc:permissions"]
LOOK, REPORT, TEAM = map(urllib.parse.quote, ("Look (carl)", "report (carl).pdf", "davteam (team)"))


def root(user="dora", at=0):
    """What sync clients find in the top folder: the letters of permissions by name."""
    top = f"{TREE}{user}/"
    found = properties(top, LETTERS, "1", user=user, at=at)
    return {path.removeprefix(top): values["permissions"] for path, values in found.items()}


def tag(path, **more):
    (values,) = properties(path, ["d:getetag"], **more).values()
    return values["getetag"]


def share(owner, path, role, to="dora"):
    item = owner.send("GET", f"files?path={path}")["id"]
    owner.send("POST", f"files/{item}/grants", {"username": to, "role": role}, status=201)
    return item


def requests():
    carl, dora = api("carl"), api("dora")
    carl.send("PUT", "content/carl/x/Plans/a/b.txt?parents=true", b"plan", status=201)
    carl.send("PUT", "content/carl/x/Look/c.txt?parents=true", b"look", status=201)
    carl.send("PUT", "content/carl/x/report.pdf", b"report", status=201)
    send("MKCOL", f"{TREE}dora/plans", status=201)
    plans = share(carl, "carl/x/Plans", "editor")
    share(carl, "carl/x/Look", "viewer")
    share(carl, "carl/x/report.pdf", "editor")
    wait("shares appear",
         lambda: {"Plans%20%28carl%29/", f"{LOOK}/", REPORT} <= set(root()))
    assert root() == root(at=1)
    found = root()
    assert found["plans/"] == "RGDNVCK" and found["Plans%20%28carl%29/"] == "SGDNVCK", found
    assert found[f"{LOOK}/"] == "SGDNV" and found[REPORT] == "SGDNVW", found
    place = f"{TREE}dora/Plans%20%28carl%29/"
    assert properties(place, LETTERS, "1")[place + "a/"]["permissions"] == "SGDNVCK"

    # The tag of the top folder changes with everything in a share, and with nothing else.
    top, own = f"{TREE}dora/", f"{TREE}dora/plans/"
    before, others = tag(top), tag(own)
    assert tag(top) == before
    carl.send("PUT", "content/carl/x/elsewhere", b"x", status=201)
    assert tag(top) == before
    carl.send("PUT", "content/carl/x/Plans/a/b.txt", b"plan b")
    assert tag(top) != before and tag(own) == others

    # Everything works across the border.
    send("PUT", place + "new.txt", b"new", 201)
    send("PUT", top + REPORT, b"by dora", 204)
    assert carl.send("GET", "content/carl/x/report.pdf") == b"by dora"
    send("PUT", f"{top}{LOOK}/new.txt", b"new", 403)
    send("MKCOL", place + "deep", status=201)
    send("MOVE", place + "new.txt", status=201, Destination=own + "moved.txt")
    send("MOVE", own + "moved.txt", status=201, Destination=url + place + "deep/back.txt")
    assert carl.send("GET", "content/carl/x/Plans/deep/back.txt") == b"new"
    send("COPY", top + LOOK, status=201, Destination=own + "copy")
    assert send("GET", own + "copy/c.txt", status=200)[1] == b"look"
    send("DELETE", place + "deep", status=204)

    # Chunks become a file of the other drive.
    data = os.urandom(3_000_000)
    folder = "/remote.php/dav/uploads/dora/shared"
    send("MKCOL", folder, status=201)
    send("PUT", f"{folder}/0", data[:2_000_000], 201)
    send("PUT", f"{folder}/1", data[2_000_000:], 201)
    send("MOVE", f"{folder}/.file", status=201, Destination=place + "large",
         OC_Total_Length="3000000", X_OC_Mtime="981173106")
    assert carl.send("GET", "content/carl/x/Plans/large") == data
    send("PUT", f"{folder}/0", b"x", 404)

    # A user renames a share for themselves alone.
    send("MOVE", place, status=403, Destination=own + "inside")
    send("MOVE", place, status=403, Destination=top + "Work")
    name = urllib.parse.quote("Work (carl)")
    renamed, twin = top + name, top + name.replace("Work", "WORK")
    send("MKCOL", twin, status=201)
    send("MOVE", place, status=405, Destination=renamed)
    send("DELETE", twin, status=204)
    send("MOVE", place, status=201, Destination=twin)
    send("MOVE", twin, status=201, Destination=renamed)
    assert f"{name}/" in root() and "Plans%20%28carl%29/" not in root()
    assert carl.send("GET", f"files/{plans}")["name"] == "Plans"
    send("GET", renamed + "/a/b.txt", status=200)

    # With the same name in other letters a program means a folder of the user's own.
    for method, path, status in (("MKCOL", "", 409), ("PUT", "/private", 409), ("GET", "/a/b.txt", 404),
                                 ("DELETE", "/a", 409)):
        send(method, twin + path, status=status)
    send("MOVE", own + "copy", status=409, Destination=twin + "/copy")
    send("GET", twin + "/a/b.txt", status=200, User_Agent="WebDAVFS/3.0.0")

    # An own folder that gets the name of a share by another door hides neither. The share gets a name that is new.
    second = urllib.parse.quote("Plans (carl 2)")
    dora.send("POST", "folders", {"path": "dora/Work (carl)"}, status=201)
    found = root()
    assert found[f"{name}/"] == "RGDNVCK" and found[f"{second}/"] == "SGDNVCK", found
    assert send("GET", f"{top}{second}/a/b.txt", status=200)[1] == b"plan b"

    # Deleting a share hides it, and the owner keeps everything.
    send("DELETE", top + second, status=204)
    assert f"{second}/" not in root()
    assert carl.send("GET", "content/carl/x/Plans/a/b.txt") == b"plan b"
    dora.send("PATCH", f"shares/with-me/{plans}", {"hidden": False}, status=204)
    wait("it is back", lambda: f"{second}/" in root())
    carl.send("DELETE", f"files/{plans}/grants/dora", status=204)
    wait("the share goes with the right", lambda: f"{second}/" not in root())
    # Its name is free.
    send("MKCOL", top + second, status=201)


def team():
    """The drive of a team is in the tree of its members, and none of them can delete it."""
    boss = sign_in("davboss", operate("add", "davboss", "--administrator"))
    boss.send("POST", "teams", {"name": "davteam"}, status=201)
    boss.send("PUT", "teams/davteam/members/dora", {"role": "editor"}, status=204)
    wait("the drive appears", lambda: root().get(f"{TEAM}/") == "MGNVCK")
    send("PUT", f"{TREE}dora/{TEAM}/a", b"a", 201)
    send("DELETE", f"{TREE}dora/{TEAM}", status=403)
    assert sign_in("dora", passwords["dora"]).send("GET", "content/davteam/a") == b"a"


def collecting():
    """Programs put files into a folder that shows nothing, and sync clients don't see it."""
    carl = api("carl")
    inbox = carl.send("POST", "folders", {"path": "carl/inbox"}, status=201)["id"]
    carl.send("POST", f"files/{inbox}/grants", {"username": "dora", "role": "uploader"}, status=201)
    names = ["d:displayname", "oc:permissions"]
    place = f"/dav/{urllib.parse.quote(inbox)}/"
    listed = wait("the folder is listed", lambda: properties("/dav/", names, "1").get(place))
    assert listed == {"displayname": "inbox", "permissions": "SC"}, listed
    assert not any(name.startswith("inbox") for name in root())
    for text in (b"one", b"two"):
        send("PUT", place + "a.txt", text, 201)
    assert properties(place + "a.txt", ["d:getcontentlength"])[place + "a.txt"] == {"getcontentlength": "3"}
    assert set(properties(place, names, "1")) == {place}
    send("GET", place + "a.txt", status=404)
    send("PROPFIND", place + "b.txt", status=404, Depth="0")

    (work / "offers").mkdir()
    for number in range(3):
        (work / "offers" / f"{number}.bin").write_bytes(os.urandom(100_000))
    secret = run("rclone", "obscure", passwords["dora"]).strip()
    run("rclone", "--config", "/dev/null", "--webdav-url", f"{url}/dav", "--webdav-vendor", "other", "--webdav-user",
        "dora", "--webdav-pass", secret, "copy", str(work / "offers"), f":webdav:{inbox}")
    found = carl.send("GET", f"files/{inbox}/children")["files"]
    # Each was sent once.
    assert len(found) == 5 and {"a.txt", "0.bin", "1.bin", "2.bin"} < {file["name"] for file in found}, found


def clients():
    """A folder that is shared is the same for two users, until the right ends."""
    carl = api("carl")
    mine, theirs = work / "dora shares", work / "carl shares"
    for folder, user in ((mine, "dora"), (theirs, "carl")):
        folder.mkdir()
        sync(folder, user)
    (theirs / "Common" / "deep").mkdir(parents=True)
    (theirs / "Common" / "deep" / "a.txt").write_text("by carl")
    sync(theirs, "carl")
    item = share(carl, "carl/Common", "editor")
    common, ours = mine / "Common (carl)", mine / "Ours (carl)"
    wait("the share appears", lambda: "Common%20%28carl%29/" in root())
    # Folders of dora's own have the same name as carl's, or that of the share in other letters.
    for folder in "Common", "COMMON (carl)":
        (mine / folder).mkdir()
        (mine / folder / "private").write_text("only for dora")
    assert "The folder has Common (carl) already" in sync(mine)
    (mine / "COMMON (carl)").rename(mine / "Private")
    sync(mine)
    carl.send("GET", "content/carl/Common/private", status=404)
    for folder in "Common", "Private":
        assert api("dora").send("GET", f"content/dora/{folder}/private") == b"only for dora"

    assert (common / "deep/a.txt").read_text() == "by carl"
    (common / "deep" / "a.txt").write_text("changed by dora")
    (common / "b.bin").write_bytes(os.urandom(12 << 20))
    (mine / "own.txt").write_text("moves into the share")
    sync(mine)
    (mine / "own.txt").rename(common / "moved.txt")
    sync(mine)
    sync(theirs, "carl")
    assert snapshot(common) == snapshot(theirs / "Common")
    assert (theirs / "Common/moved.txt").exists()

    # Whatever dora does with the folder as a whole, carl keeps everything in it.
    before = snapshot(theirs / "Common")
    common.rename(ours)
    (mine / "own").mkdir()
    sync(mine)
    assert "Ours%20%28carl%29/" in root() and "Common%20%28carl%29/" not in root()
    for refused, reason in (mine / "own" / ours.name, "stays in the top folder"), (mine / "Ours", "Keep (carl)"):
        ours.rename(refused)
        assert reason in sync(mine, fails=True)
        sync(mine)
        assert snapshot(ours) == before and not refused.exists()
    ours.rename(common)
    sync(mine)
    sync(theirs, "carl")
    assert snapshot(common) == snapshot(theirs / "Common") == before

    # What dora has not sent when the right ends stays with her.
    (common / "deep" / "a.txt").write_text("not sent")
    carl.send("DELETE", f"files/{item}/grants/dora", status=204)
    wait("the share goes", lambda: "Common%20%28carl%29/" not in root())
    sync(mine)
    sync(mine)
    assert (common / "deep/a.txt").read_text() == "not sent"
    assert not (common / "b.bin").exists()
    sync(theirs, "carl")
    assert (theirs / "Common/deep/a.txt").read_text() == "changed by dora"

    # The folder is her own now. Another device renames it, and carl shares his again before this one has synced.
    (common / "deep" / "a.txt").write_text("only for dora")
    send("MOVE", f"{TREE}dora/Common%20%28carl%29", status=201, Destination=f"{TREE}dora/Leftover")
    share(carl, "carl/Common", "editor")
    wait("the share is back", lambda: any(name.startswith("Common%20%28carl") for name in root()))
    sync(mine)
    sync(mine)
    sync(theirs, "carl")
    assert snapshot(theirs / "Common") == before

    def fetch_share():
        sync(mine)
        return list(mine.glob("Common (carl *)"))

    # The news of the first share's end may still have been on its way.
    (again,) = wait("the device gets the share under a new name", fetch_share, seconds=30)
    assert snapshot(again) == before
    assert (mine / "Leftover/deep/a.txt").read_text() == "only for dora"


def check():
    requests()
    team()
    collecting()
    clients()

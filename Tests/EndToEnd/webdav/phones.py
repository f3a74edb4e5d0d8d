"""The calls of Nextcloud's apps for phones, and what they read of the answers.

They are those of the Android app 35.0 and of NextcloudKit 7.4.1, which the iOS app sends its calls with. The apps
themselves don't run here. A few calls are those of ownCloud's app for Android, by its library of September 2023.

usage: phones.py HOLDFAST CLUSTER_DIRECTORY
"""

import email.utils
import json
import os
import time
import urllib.parse
from xml.dom import minidom

from dav_client import TREE, api, image, passwords, send, url
from files_client import wait

HOME = f"{TREE}dora"
UPLOADS = "/remote.php/dav/uploads/dora"
SHARES = "/ocs/v2.php/apps/files_sharing/api/v1"
OWN_CLOUD, NEXTCLOUD = "http://owncloud.org/ns", "http://nextcloud.org/ns"
PROPERTIES = {
    "DAV:": "displayname getcontenttype resourcetype getcontentlength getlastmodified creationdate getetag "
            "quota-used-bytes quota-available-bytes",
    OWN_CLOUD: "permissions fileid id size favorite owner-id owner-display-name comments-unread share-types checksums",
    NEXTCLOUD: "is-encrypted mount-type has-preview note sharees rich-workspace creation_time upload_time lock "
               "system-tags metadata-photos-size metadata-files-live-photo hidden share-download-limits "
               "trashbin-filename trashbin-original-location trashbin-deletion-time",
}


class Phone:
    def __init__(self, agent, **fields):
        self.fields = {"User_Agent": agent, **fields}
        self.token = None

    def send(self, method, path, body=None, status=None, **more):
        signed_in = {"secret": self.token} if self.token else {"user": None}
        return send(method, path, body, status, **{**signed_in, **self.fields, **more})

    def ask(self, path, method="GET", body=None, status=200, **more):
        """The data of an answer in JSON."""
        path += ("&" if "?" in path else "?") + "format=json" if "Accept" not in self.fields else ""
        _, content = self.send(method, path, body, status, **more)
        answer = json.loads(content)["ocs"]
        assert answer["meta"]["statuscode"] == status, answer
        return answer["data"]

    def list(self, method, path, body, depth="1"):
        """Properties by path. Both apps read only the first group of each item."""
        _, content = self.send(method, path, body, 207, Depth=depth, Accept="application/xml",
                               Content_Type="application/xml")
        found = {}
        for response in minidom.parseString(content).getElementsByTagName("d:response"):
            group = response.getElementsByTagName("d:propstat")[0]
            found[text(response, "d:href")] = {
                # The iOS app knows a property by its prefix.
                value.tagName: "folder" if value.getElementsByTagName("d:collection") else text(value)
                for value in group.getElementsByTagName("d:prop")[0].childNodes
                if " 200 " in text(group, "d:status")}
        return found

    def properties(self, path, depth="1"):
        return self.list("PROPFIND", path, f'<d:propfind xmlns:d="DAV:">{wanted()}</d:propfind>', depth)


def text(element, name=None):
    if name:
        element = element.getElementsByTagName(name)[0]
    return "".join(node.data for node in element.childNodes if node.nodeType == node.TEXT_NODE)


def wanted():
    names = "".join(f'<{name} xmlns="{space}"/>' for space, names in PROPERTIES.items() for name in names.split())
    return f"<d:prop>{names}</d:prop>"


android = Phone("Mozilla/5.0 (Android) Nextcloud-android/35.0.0", OCS_APIREQUEST="true")
iphone = Phone("Mozilla/5.0 (iOS) Nextcloud-iOS/35.2.1", OCS_APIRequest="true", Accept="application/json")


def add_account(phone):
    """A user signs in, and the app looks whether the server and the token are good."""
    _, content = phone.send("GET", "/status.php", status=200)
    state = json.loads(content)
    assert state["installed"] and not state["maintenance"] and "owncloud" not in state["productname"].lower()
    # Below 20 the apps refuse the server. Up to 30 they warn of it, unless somebody still supports it.
    assert int(state["version"].split(".")[0]) >= 20 and state["extendedSupport"], state
    for path in ("/remote.php/dav", "/remote.php/dav/"):
        answer, _ = phone.send("HEAD", path, status=401)
        assert "basic" in answer.headers["WWW-Authenticate"].lower()

    _, content = phone.send("POST", "/index.php/login/v2", b"", 200)
    begun = json.loads(content)
    form = urllib.parse.urlencode({"username": "dora", "password": passwords["dora"]})
    send("POST", begun["login"].removeprefix(url), form, 200, user=None)
    poll, token = begun["poll"]["endpoint"].removeprefix(url), "token=" + begun["poll"]["token"]
    if phone is android:
        _, content = phone.send("POST", poll, token, 200, Content_Type="application/x-www-form-urlencoded")
    else:
        _, content = phone.send("POST", f"{poll}?{token}", b"", 200)
    result = json.loads(content)
    assert result["server"] == url and result["loginName"] == "dora"
    phone.token = result["appPassword"]

    user = phone.ask("/ocs/v2.php/cloud/user")
    assert user["id"] == "dora" and user["display-name"] and user["enabled"]
    # 0 would mean that the app doesn't know.
    assert user["quota"]["quota"] != 0 and user["quota"]["used"] >= 0
    phone.send("HEAD", HOME + "/", status=200)

    stated = phone.ask("/ocs/v2.php/cloud/capabilities")
    assert all(isinstance(stated["version"][part], int) for part in ("major", "minor", "micro"))
    assert isinstance(stated["version"]["string"], str) and stated["version"]["edition"] == ""
    assert isinstance(stated["capabilities"]["core"]["pollinterval"], int)


def browse():
    """The lists of files, small pictures and favourites."""
    for phone in (android, iphone):
        top = f"{HOME}/{'droid' if phone is android else 'apple'}"
        phone.send("MKCOL", top, status=201)
        phone.send("PUT", f"{top}/a%20b.png", image(), 201, Content_Type="application/octet-stream")
        found = phone.properties(HOME + "/")
        assert list(found)[0] == HOME + "/" and f"{top}/" in found, found
        for path, values in found.items():
            assert values["d:resourcetype"] == "folder" or not path.endswith("/")
            assert int(values["oc:fileid"]) > 0 and values["oc:id"] and values["d:getetag"], values
            assert int(values["oc:size"]) >= 0 and email.utils.parsedate(values["d:getlastmodified"]), values
        assert found[top + "/"]["oc:permissions"].endswith("CK") and found[top + "/"]["oc:owner-id"] == "dora"

        file = f"{top}/a%20b.png"
        values = phone.properties(file, "0")[file]
        assert values["d:getcontenttype"] == "image/png" and values["nc:has-preview"] == "true", values
        preview = (f"/index.php/core/preview?fileId={values['oc:fileid']}&x=1024&y=1024&a=1&mode=cover&forceIcon=0"
                   f"&mimeFallback=0&etag={urllib.parse.quote(values['d:getetag'])}")
        answer, content = phone.send("GET", preview, status=200)
        assert answer.headers["Content-Type"].startswith("image/") and content
        phone.send("GET", preview, status=304, If_None_Match=answer.headers["ETag"])

        change = (f'<d:propertyupdate xmlns:d="DAV:" xmlns:oc="{OWN_CLOUD}"><d:set><d:prop><oc:favorite>%d'
                  "</oc:favorite></d:prop></d:set></d:propertyupdate>")
        for value, isOne in ((1, True), (0, False)):
            phone.send("PROPPATCH", file, change % value, 207)
            assert phone.properties(top)[file]["oc:favorite"] == str(value)
            assert (file in favourites(phone)) == isOne, value


def favourites(phone):
    if phone is android:
        return search(phone, compare("eq", "favorite", "yes", OWN_CLOUD))
    return phone.list("REPORT", HOME, f'<oc:filter-files xmlns:d="DAV:" xmlns:oc="{OWN_CLOUD}">{wanted()}'
                      "<oc:filter-rules><oc:favorite>1</oc:favorite></oc:filter-rules></oc:filter-files>")


def compare(how, name, literal, space="DAV:"):
    return f'<d:{how}><d:prop><{name} xmlns="{space}"/></d:prop><d:literal>{literal}</d:literal></d:{how}>'


def search(phone, condition, below="", limit=100, order="getlastmodified"):
    return phone.list("SEARCH", "/remote.php/dav", (
        f'<d:searchrequest xmlns:d="DAV:"><d:basicsearch><d:select>{wanted()}</d:select><d:from><d:scope>'
        f"<d:href>/files/dora{below}</d:href><d:depth>infinity</d:depth></d:scope></d:from>"
        f"<d:where>{condition}</d:where><d:orderby><d:order><d:prop><d:{order}/></d:prop><d:descending/></d:order>"
        f"</d:orderby><d:limit><d:nresults>{limit}</d:nresults></d:limit></d:basicsearch></d:searchrequest>"))


def find():
    """Searches by name and by date, in what others share too."""
    answer, _ = android.send("OPTIONS", "/remote.php/dav", status=200)
    assert "SEARCH" in answer.headers["Allow"]
    carl = api("carl")
    carl.send("PUT", "content/carl/x/Trip/day 1/beach.jpg?parents=true", b"jpg", status=201)
    trip = carl.send("GET", "files?path=carl/x/Trip")["id"]
    carl.send("POST", f"files/{trip}/grants", {"username": "dora", "role": "viewer"}, status=201)
    beach = f"{HOME}/Trip%20%28carl%29/day%201/beach.jpg"
    wait("the share appears", lambda: android.send("HEAD", beach)[0].status == 200)
    android.send("MKCOL", f"{HOME}/gallery", status=201)
    for year in range(2001, 2006):
        android.send("PUT", f"{HOME}/gallery/{year}.jpg", b"jpg", 201,
                     X_OC_Mtime=str(int(time.mktime((year, 6, 1, 0, 0, 0, 0, 0, 0)))))
    android.send("PUT", f"{HOME}/gallery/beach.txt", b"text", 201)

    kinds = "".join(compare("like", "getcontenttype", kind) for kind in ("image/%", "video/%"))
    for phone, ends in ((android, ("1009843200", "1104537600")),
                        (iphone, ("2002-01-01T01:00:00+01:00", "2005-01-01T00:00:00Z"))):
        between = compare("gt", "getlastmodified", ends[0]) + compare("lt", "getlastmodified", ends[1])
        found = search(phone, f"<d:and>{between}<d:or>{kinds}</d:or></d:and>", "/gallery", limit=2)
        assert list(found) == [f"{HOME}/gallery/{year}.jpg" for year in (2004, 2003)], found
    found = search(iphone, compare("like", "displayname", "%BEACH%"), order="displayname")
    assert set(found) == {beach, f"{HOME}/gallery/beach.txt"}, found
    assert found[beach]["oc:permissions"] == "SG"
    number = found[beach]["oc:fileid"]
    assert list(search(android, compare("eq", "fileid", number, OWN_CLOUD))) == [beach]

    for phone in (android, iphone):
        assert {"id": "files", "name": "Files", "order": 0} in phone.ask("/ocs/v2.php/search/providers")
        found = phone.ask("/ocs/v2.php/search/providers/files/search?term=beach&limit=5")
        assert found["name"] and not found["isPaginated"]
        (entry,) = [entry for entry in found["entries"] if entry["title"] == "beach.jpg"]
        assert entry["attributes"] == {"fileId": number, "path": "/Trip (carl)/day 1/beach.jpg"}, entry
        assert all(isinstance(entry[name], str) for name in ("subline", "resourceUrl", "icon", "thumbnailUrl"))


def upload_by_android():
    """Camera upload: missing folders, a name that is taken, and chunks after a lost connection."""
    folder, taken = f"{HOME}/InstantUpload/2026/12", int(time.time()) - 9_000
    android.send("HEAD", folder, status=404)
    # The app makes the folders above after a conflict, from the top down.
    for depth, status in ((5, 409), (4, 409), (3, 201), (4, 201), (5, 201)):
        answer, _ = android.send("MKCOL", "/".join(folder.split("/")[:depth + 3]), status=status)
        assert status == 409 or answer.headers["OC-FileId"]
    android.send("HEAD", folder, status=200)
    file = f"{folder}/IMG%201.jpg"
    android.send("HEAD", file, status=404)
    answer, _ = android.send("PUT", file, b"photo", 201, Content_Type="image/jpeg", OC_Total_Length="5",
                             X_OC_Mtime=str(taken), X_OC_Ctime=str(taken))
    values = android.properties(file, "0")[file]
    assert values["d:getetag"] == answer.headers["ETag"] and values["d:getcontentlength"] == "5"
    assert email.utils.parsedate_to_datetime(values["d:getlastmodified"]).timestamp() == taken
    # The name is taken, so the next photo gets another one.
    android.send("HEAD", file, status=200)
    android.send("HEAD", f"{folder}/IMG%201%20(2).jpg", status=404)

    data = os.urandom(6_000_000)
    chunks, target = f"{UPLOADS}/0cc175b9c0f1b6a831c399e269772661", f"{folder}/film.mp4"
    # The first connection takes smaller chunks than the next.
    for size, most in ((1_000_000, 4), (5_000_000, 9)):
        android.send("MKCOL", chunks, Destination=url + target)
        last = sent = 0
        for path, values in android.properties(chunks).items():
            name = path.rsplit("/", 1)[1]
            if name.isdigit() and len(name) <= 6:
                last, sent = max(last, int(name)), sent + int(values["d:getcontentlength"])
        while sent < len(data) and last < most:
            last += 1
            part = data[sent:sent + size]
            android.send("PUT", f"{chunks}/{last:06}", part, 201, Destination=url + target)
            sent += len(part)
    android.send("MOVE", f"{chunks}/.file", status=201, Destination=url + target, Overwrite="T", X_OC_Mtime=str(taken))
    assert android.send("GET", target, status=200)[1] == data


def upload_by_iphone():
    """The same by the other app, which lets the server make folders."""
    folder, taken = f"{HOME}/Photos/2026/12", time.time() - 9_000
    iphone.send("PROPFIND", folder, status=404, Depth="0")
    dates = {"X_OC_MTime": f"{taken:.6f}", "X_OC_CTime": f"{taken:.6f}"}
    answer, _ = iphone.send("PUT", f"{folder}/IMG.heic", b"photo", 201, Content_Type="application/octet-stream",
                            X_NC_WebDAV_Auto_Mkcol="1", **dates)
    assert answer.headers["OC-FileId"] and answer.headers["OC-ETag"] and email.utils.parsedate(answer.headers["Date"])
    values = iphone.properties(f"{folder}/IMG.heic", "0")[f"{folder}/IMG.heic"]
    assert values["d:getcontenttype"] == "image/heic" and values["oc:id"] == answer.headers["OC-FileId"]
    iphone.send("PUT", f"{HOME}/none/IMG.heic", b"photo", 409)

    data = os.urandom(3_000_000)
    chunks, target = f"{UPLOADS}/B0A1-42", f"{folder}/film.mov"
    plan = {"Destination": url + target, "OC_Total_Length": str(len(data))}
    iphone.send("PROPFIND", chunks, status=404, Depth="0", **plan)
    iphone.send("MKCOL", chunks, status=201, **plan)
    for number in (1, 2, 3):
        iphone.send("PUT", f"{chunks}/{number}", data[(number - 1) * 1_000_000:][:1_000_000], 201, **plan)
        iphone.send("PROPFIND", chunks, status=207, Depth="0", **plan)
    answer, _ = iphone.send("MOVE", f"{chunks}/.file", status=201, Overwrite="T", **plan, **dates)
    assert answer.headers["OC-FileId"] and answer.headers["OC-ETag"]
    assert iphone.send("GET", target, status=200)[1] == data


def change_files():
    """Downloads, moves, copies, the trash and versions."""
    for phone, top in ((android, f"{HOME}/changes"), (iphone, f"{HOME}/changed")):
        for name in ("", "/full", "/empty"):
            phone.send("MKCOL", top + name, status=201)
        phone.send("PUT", f"{top}/full/a.txt", b"first", 201)
        answer, content = phone.send("GET", f"{top}/full/a.txt", status=200)
        assert content == b"first" and answer.headers["ETag"] and email.utils.parsedate(answer.headers["Last-Modified"])
        assert phone.send("GET", f"{top}/full/a.txt", status=206, Range="bytes=2-")[1] == b"rst"

        # The Android app replaces what it doesn't find, so it must find folders.
        phone.send("HEAD", f"{top}/full", status=200)
        phone.send("HEAD", f"{top}/new", status=404)
        phone.send("MOVE", f"{top}/empty", status=201, Destination=f"{url}{top}/new", Overwrite="T")
        copy = {"Destination": f"{url}{top}/new/a.txt", "Overwrite": "F"}
        phone.send("COPY", f"{top}/full/a.txt", status=201, **copy)
        for method in ("COPY", "MOVE"):
            phone.send(method, f"{top}/full/a.txt", status=412, **copy)

        phone.send("PUT", f"{top}/full/a.txt", b"second", 204)
        number = phone.properties(f"{top}/full/a.txt", "0")[f"{top}/full/a.txt"]["oc:fileid"]
        older = phone.properties(f"/remote.php/dav/versions/dora/versions/{number}")
        version, values = list(older.items())[1]
        assert values["d:getcontentlength"] == "5" and email.utils.parsedate(values["d:getlastmodified"])
        phone.send("MOVE", version, status=204, Overwrite="T",
                   Destination=f"{url}/remote.php/dav/versions/dora/restore/{number}")
        assert phone.send("GET", f"{top}/full/a.txt")[1] == b"first"

        phone.send("DELETE", f"{top}/full", status=204)
        found = phone.properties("/remote.php/dav/trashbin/dora/trash/")
        place = top.removeprefix(HOME + "/") + "/full"
        ((path, values),) = [one for one in found.items() if one[1].get("nc:trashbin-original-location") == place]
        assert values["d:resourcetype"] == "folder" and values["nc:trashbin-filename"] == "full"
        assert time.time() - int(values["nc:trashbin-deletion-time"]) < 60 and int(values["oc:fileid"]) > 0
        phone.send("MOVE", path.rstrip("/"), status=201, Overwrite="T",
                   Destination=f"{url}/remote.php/dav/trashbin/dora/restore/full")
        assert phone.send("GET", f"{top}/full/a.txt", status=200)[1] == b"first"


def read_shares(content):
    """Shares as the Android app reads them: elements of a list, or the data itself."""
    document = minidom.parseString(content)
    assert text(document, "statuscode") == "200", content
    data = document.getElementsByTagName("data")[0]
    shares = data.getElementsByTagName("element") or [data]
    return [{value.tagName: text(value) for value in share.childNodes} for share in shares if share.childNodes]


def share():
    """Links with a password and an end, and shares with a user."""
    android.send("MKCOL", f"{HOME}/lent", status=201)
    lent, form = f"{SHARES}/shares?path=%2Flent%2F&reshares=true&subfiles=false", "application/x-www-form-urlencoded"
    assert read_shares(android.send("GET", lent, status=200)[1]) == []

    def create(**values):
        return read_shares(android.send("POST", f"{SHARES}/shares", urllib.parse.urlencode(
            {"path": "/lent/", **values}), 200, Content_Type=form)[1])[0]["id"]

    def change(number, **values):
        (changed,) = read_shares(android.send(
            "PUT", f"{SHARES}/shares/{number}", json.dumps(values), 200, Content_Type="application/json")[1])
        assert changed["id"] == number

    # The app takes the address from a second call, which may go to another edge.
    number = create(shareType=3, shareWith="", password="open sesame", permissions=1)
    at_link = f"{SHARES}/shares/{number}"
    address = wait("the other edge knows the address", lambda: read_shares(
        android.send("GET", at_link, status=200, at=1)[1])[0]["url"])
    page = urllib.parse.urlsplit(address).path
    change(number, expireDate="2099-12-31", label="for all", hideDownload="false")
    (link,) = read_shares(android.send("GET", lent)[1])
    assert (link["share_type"], link["expiration"]) == ("3", "2099-12-31 00:00:00") and link["url"], link

    (link,) = iphone.ask(lent)
    assert link["url"] == f"{url}{page}" and link["label"] == "for all"
    # This app sends everything again, the password as it has read it.
    again = {"permissions": "1", "password": link["password"], "expireDate": "", "hideDownload": "false"}
    changed = iphone.ask(at_link, "PUT", urllib.parse.urlencode(again), Content_Type=form)
    assert changed["expiration"] is None and changed["password"]
    assert b'type="password"' in send("GET", page, status=200, user=None)[1]

    for phone in (android, iphone):
        found = phone.ask(f"{SHARES}/sharees?itemType=file&search=carl&page=1&perPage=50&lookup=false")
        lists = ("users", "groups", "remotes", "remote_groups")
        assert all(isinstance(part[name], list) for part in (found, found["exact"]) for name in lists)
        assert found["exact"]["emails"] == []
        (user,) = found["exact"]["users"]
        assert user["label"] == "carl" and user["value"] == {"shareType": 0, "shareWith": "carl"}
    number = create(shareType=0, shareWith="carl", permissions=31)
    change(number, permissions="1", note="", expireDate="", hideDownload="false")
    found = {share["id"]: share for share in read_shares(android.send("GET", lent)[1])}
    assert found[number]["permissions"] == "1" and found[number]["share_with"] == "carl"
    for share in found:
        read_shares(android.send("DELETE", f"{SHARES}/shares/{share}", status=200)[1])
    assert iphone.ask(lent) == []


def browse_by_owncloud():
    """The Android app of ownCloud reads some properties in its own way."""
    phone = Phone("Mozilla/5.0 (Android) ownCloud-android/4.1.0", OCS_APIREQUEST="true")
    phone.send("PROPFIND", "/remote.php/dav/files", status=401, Depth="0")
    phone.token = passwords["dora"]
    stated = phone.ask("/ocs/v2.php/cloud/capabilities")
    assert stated["version"]["major"] == 10 and stated["capabilities"]["dav"]["chunking"] == "1.0"
    found = phone.properties(HOME + "/")
    assert set(found) == set(android.properties(HOME + "/"))
    # It takes the date for a number, and would show no folder at all.
    assert not any("d:creationdate" in values for values in found.values())
    # Unlimited; without a number it would say that the drive is full.
    assert found[HOME + "/"]["d:quota-available-bytes"] == "-3"


def start():
    """What the apps ask at their start, and do without. Any other status would end the account or show an error."""
    for path in ("notifications/api/v2/notifications", "user_status/api/v1/user_status",
                 "user_status/api/v1/predefined_statuses", "files/api/v1/directEditing",
                 "recommendations/api/v1/recommendations", "terms_of_service/terms"):
        for phone in (android, iphone):
            phone.ask(f"/ocs/v2.php/apps/{path}", status=404)
    android.send("GET", "/index.php/avatar/dora/128", status=404)
    iphone.send("POST", "/index.php/core/wipe/check", f"token={iphone.token}", 404)
    for phone in (android, iphone):
        phone.send("GET", "/index.php/204", status=204)
        phone.ask("/ocs/v2.php/core/apppassword", "DELETE")
        phone.send("PROPFIND", HOME, status=401, Depth="0")


def check():
    for phone in (android, iphone):
        add_account(phone)
    for test in (browse, find, upload_by_android, upload_by_iphone, change_files, share,
                 browse_by_owncloud, start):
        test()


if __name__ == "__main__":
    check()
    print("the calls of phones are answered")

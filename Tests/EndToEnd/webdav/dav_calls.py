"""What sync clients send and expect beyond WebDAV."""

import glob
import hashlib
import json
import os
import socket
import time
import urllib.parse

from dav_client import TREE, api, image, passwords, properties, send, url, work
from files_client import cluster, operate, sign_in, wait
from sync_client import CONFLICT, Device

# How the desktop client of Nextcloud calls itself.
DESKTOP = {"User_Agent": "Mozilla/5.0 (Linux) mirall/3.7.3 (Nextcloud)"}
SHARES = "apps/files_sharing/api/v1"


def sum_of(data):
    return {"OC_Checksum": "SHA1:" + hashlib.sha1(data).hexdigest()}


def habits():
    """A desktop client never replaces what it doesn't know."""
    top = f"{TREE}dora/habits/"
    send("MKCOL", top, status=201)
    answer, _ = send("PUT", top + "a", b"hi", 201, **DESKTOP, **sum_of(b"hi"))
    # It missed the answer, and sends the file again.
    answer, _ = send("PUT", top + "a", b"hi", 204, **DESKTOP, **sum_of(b"hi"))
    send("PUT", top + "a", b"other", 412, **DESKTOP, **sum_of(b"other"))
    send("PUT", top + "a", b"known", 204, If_Match=answer.headers["ETag"], **DESKTOP)
    # After another status than 423 the client puts off deleting folders.
    for status, other in ((423, DESKTOP), (409, {})):
        _, text = send("PUT", top + "A", b"twin", status, **other)
        assert b"has a already" in text
    send("PUT", top + "A", b"by Windows", 204, User_Agent="Microsoft-WebDAV-MiniRedir/10.0.19043")
    # One letter, or two.
    send("PUT", top + "%C3%BC", b"u", 201)
    send("PUT", top + "u%CC%88", b"other", 423, **DESKTOP)
    send("PUT", top + "u%CC%88", b"by a Mac", 204)

    send("PUT", top + "b", b"b", 201, **DESKTOP)
    for name, status in (("a", 412), ("A", 423)):
        send("MOVE", top + "b", status=status, Destination=top + name, **DESKTOP)
    send("MOVE", top + "b", status=409, Destination=top + "A")
    assert send("GET", top + "a", status=200)[1] == b"by Windows"
    send("MOVE", top + "b", status=201, Destination=top + "B", **DESKTOP)
    # Another device has the file under its new name already, and deletes the old one.
    send("DELETE", top + "b", status=412, **DESKTOP)
    # A sync client must look again for whatever it misses. Others are told that it is gone.
    send("DELETE", top + "none", status=412, **DESKTOP)
    send("DELETE", top + "none", status=404)
    assert send("GET", top + "B", status=200)[1] == b"b"

    folder = "/remote.php/dav/uploads/dora/habits"
    send("MKCOL", folder, status=201, **DESKTOP)
    send("PUT", f"{folder}/0", b"large", 201, **DESKTOP)
    target = {"Destination": url + top + "a", "OC_Total_Length": "5", **DESKTOP}
    send("MOVE", f"{folder}/.file", status=412, **target)
    answer, _ = send("GET", top + "a")
    send("MOVE", f"{folder}/.file", status=204, If=f"([{answer.headers['ETag']}])", **target)


def trash():
    """What was deleted is listed with its place, restored and purged."""
    top = f"{TREE}dora/bin/"
    bin = "/remote.php/dav/trashbin/dora"
    names = ["nc:trashbin-filename", "nc:trashbin-original-location", "nc:trashbin-deletion-time",
             "oc:id", "oc:size", "d:getcontentlength"]
    send("MKCOL", top, status=201)
    send("MKCOL", top + "old", status=201)
    send("PUT", top + "old/inner", b"inner", 201)
    send("PUT", top + "a%20b.txt", b"text", 201)
    send("DELETE", top + "a%20b.txt", status=204)
    send("DELETE", top + "old", status=204)
    found = properties(f"{bin}/trash", names, "1")
    by_place = {values.get("trashbin-original-location"): (path, values) for path, values in found.items()}
    path, values = by_place["bin/a b.txt"]
    assert values["trashbin-filename"] == "a b.txt" and values["getcontentlength"] == "4", values
    assert abs(time.time() - int(values["trashbin-deletion-time"])) < 60
    assert int(values["id"]) > 0 and path.startswith(f"{bin}/trash/a%20b.txt.d"), path
    folder, _ = by_place["bin/old"]
    inside = properties(folder, names, "1")
    assert inside[folder + "inner"]["getcontentlength"] == "5", inside

    # The name is taken by now.
    send("PUT", top + "a%20b.txt", b"new", 201)
    send("MOVE", path, status=403, Destination=url + top + "elsewhere")
    send("MOVE", path, status=201, Destination=f"{url}{bin}/restore/a%20b.txt")
    assert send("GET", top + "a%20b%20%28restored%29.txt", status=200)[1] == b"text"
    send("MOVE", path, status=404, Destination=f"{url}{bin}/restore/a%20b.txt")
    send("DELETE", folder, status=204)
    assert folder not in properties(f"{bin}/trash", names, "1")
    send("DELETE", top + "a%20b.txt", status=204)
    send("DELETE", f"{bin}/trash", status=204)
    # What is left belongs to others.
    left = properties(f"{bin}/trash", names, "1").values()
    assert not any(one.get("trashbin-original-location", "").startswith("bin/") for one in left), left
    send("PROPFIND", "/remote.php/dav/trashbin/carl/trash", status=404, Depth="1")


def versions():
    """What a file was before is listed, read and restored, in shared folders too."""
    api("carl").send("PUT", "content/carl/versions/a.txt?parents=true", b"first", status=201)
    share = api("carl").send("GET", "files?path=carl/versions")["id"]
    api("carl").send("POST", f"files/{share}/grants", {"username": "dora", "role": "editor"}, status=201)
    file = f"{TREE}dora/versions%20%28carl%29/a.txt"
    wait("the share appears", lambda: send("GET", file)[0].status == 200)
    send("PUT", file, b"second", 204)
    ((_, values),) = properties(file, ["oc:fileid", "oc:id"]).items()
    number = values["fileid"]
    assert values["id"].startswith(number + "oc")
    top = f"/remote.php/dav/versions/dora/versions/{number}"
    found = properties(top, ["d:getcontentlength", "d:getlastmodified"], "1")
    assert [values.get("getcontentlength") for values in found.values()] == [None, "5"], found
    version = list(found)[1]
    assert send("GET", version, status=200)[1] == b"first"
    send("MOVE", version, status=204, Destination=f"{url}/remote.php/dav/versions/dora/restore/{number}")
    assert send("GET", file)[1] == b"first"


def bulk():
    """Many small files in one request, each with an answer of its own."""
    for version, is_offered in (("3.7.3", False), ("3.10.0", True), ("4.0.1", True)):
        found = call("GET", "cloud/capabilities", User_Agent=f"Mozilla/5.0 (Linux) mirall/{version} (Nextcloud)")
        assert ("bulkupload" in found["capabilities"]["dav"]) == is_offered, version
    send("MKCOL", f"{TREE}dora/bulk", status=201)
    files = {f"/bulk/ä {number}.txt": os.urandom(number * 100) for number in range(100)}
    bad = {"/bulk/wrong": b"x", "/bulk/none/a": b"x", "/bulk/ä 1.txt": b"twice",
           "/bulk/Ä 2.TXT": b"twin"}

    def part(path, data, sum=None):
        sum = sum or hashlib.md5(data).hexdigest()
        head = (f"--b\r\nContent-Length: {len(data)}\r\nX-File-MD5: {sum}\r\nX-File-Mtime: 981173106\r\n"
                f"X-File-Path: {path}\r\n\r\n")
        return head.encode() + data + b"\r\n"

    def post(parts):
        _, content = send("POST", "/remote.php/dav/bulk", b"".join(parts) + b"--b--\r\n", 200, **DESKTOP,
                          Content_Type='multipart/related; boundary="b"')
        return json.loads(content)

    found = post([part(path, data) for path, data in files.items()])
    assert set(found) == set(files) and not any(one["error"] for one in found.values()), found
    for path in ("/bulk/ä 0.txt", "/bulk/ä 99.txt"):
        answer, content = send("GET", f"{TREE}dora" + urllib.parse.quote(path), status=200)
        assert content == files[path] and answer.headers["ETag"] == f'"{found[path]["etag"]}"'
    names = ["d:getlastmodified", "oc:permissions", "oc:id"]
    ((_, values),) = properties(f"{TREE}dora/bulk/%C3%A4%200.txt", names).items()
    assert values["getlastmodified"] == "Sat, 03 Feb 2001 04:05:06 GMT", values
    told = found["/bulk/ä 0.txt"]
    assert (told["permissions"], told["fileid"]) == (values["permissions"], values["id"]), told
    found = post([part(path, data, "0" * 32 if path == "/bulk/wrong" else None)
                  for path, data in bad.items()])
    assert set(found) == set(bad) and all(one["error"] for one in found.values()), found
    _, content = send("PUT", f"{TREE}dora/bulk/%C3%84%202.TXT", b"twin", 423, **DESKTOP)
    assert found["/bulk/Ä 2.TXT"]["message"] in content.decode(), found
    assert send("GET", f"{TREE}dora/bulk/%C3%A4%201.txt")[1] == files["/bulk/ä 1.txt"]


def call(method, path, body=None, status=200, **more):
    query = "&" if "?" in path else "?"
    if body:
        more["Content_Type"] = "application/x-www-form-urlencoded"
        body = urllib.parse.urlencode(body)
    _, content = send(method, f"/ocs/v2.php/{path}{query}format=json", body, status, **more)
    answer = json.loads(content)["ocs"]
    assert answer["meta"]["statuscode"] == status, answer
    return answer["data"]


def shares():
    """Sync clients share with users and by links."""
    base = SHARES
    send("MKCOL", f"{TREE}dora/given", status=201)
    send("PUT", f"{TREE}dora/given/a.txt", b"given", 201)
    assert call("GET", f"{base}/shares?path=/given") == []
    found = call("GET", f"{base}/sharees?search=carl&itemType=file")
    assert found["exact"]["users"] == [
        {"label": "carl", "value": {"shareType": 0, "shareWith": "carl"}}], found
    assert call("GET", f"{base}/sharees?search=car&itemType=file")["exact"]["users"] == []
    wanted = {"path": "/given", "shareType": "0", "shareWith": "carl", "permissions": "1"}
    call("POST", f"{base}/shares", wanted | {"shareWith": "nobody-here"}, 404)
    made = call("POST", f"{base}/shares", wanted)
    assert made["permissions"] == 1 and made["item_type"] == "folder" and made["path"] == "/given"
    assert 0 < int(made["id"]) < 2**31
    place = f"{TREE}carl/given%20%28dora%29/a.txt"
    wait("carl has it", lambda: send("GET", place, user="carl")[0].status == 200)
    (mine,) = [one for one in call("GET", f"{base}/shares?shared_with_me=true", user="carl")
               if one["path"] == "/given (dora)"]
    assert mine["uid_owner"] == "dora" and mine["permissions"] == 1
    send("PUT", place, b"x", 403, user="carl")
    changed = call("PUT", f"{base}/shares/{made['id']}", {"permissions": "31"})
    # A manager could delete for good.
    assert changed["permissions"] == 15 and changed["id"] == made["id"]
    send("PUT", place, b"x", 204, user="carl")

    link = call("POST", f"{base}/shares", {"path": "/given/a.txt", "shareType": "3", "password": "open sesame",
                                           "expireDate": "2099-12-31"})
    assert link["url"].startswith(f"{url}/s/hl_") and link["expiration"] == "2099-12-31 00:00:00", link
    _, page = send("GET", link["url"].removeprefix(url), user=None)
    assert b'type="password"' in page and page != b"x", page
    at_link = f"{base}/shares/{link['id']}"
    changed = call("PUT", at_link, {"password": "", "expireDate": "2098-01-02", "label": "for all"})
    assert (changed["id"], changed["password"], changed["label"]) == (link["id"], None, "for all"), changed
    assert changed["expiration"] == "2098-01-02 00:00:00" and changed["permissions"] == 1
    _, page = send("GET", link["url"].removeprefix(url), user=None)
    assert page == b"x", page
    changed = call("PUT", at_link, {"permissions": "3", "expireDate": ""})
    assert (changed["permissions"], changed["expiration"], changed["label"]) == (15, None, "for all"), changed
    listed = {one["id"]: one for one in call("GET", f"{base}/shares")}
    assert listed[link["id"]]["share_type"] == 3 and listed[made["id"]]["share_with"] == "carl"
    (one,) = call("GET", f"{base}/shares?path=/given&subfiles=true")
    assert one["id"] == link["id"]
    for share in (link, made):
        call("DELETE", f"{base}/shares/{share['id']}")
        call("GET", f"{base}/shares/{share['id']}", status=404)
    send("GET", link["url"].removeprefix(url), status=404, user=None)
    wait("carl has lost it", lambda: send("GET", place, user="carl")[0].status == 404)
    # Phones read XML.
    _, content = send("GET", f"/ocs/v2.php/{base}/shares", status=200)
    assert content.startswith(b"<?xml"), content


def kinds_of_shares():
    """The dialogs of clients offer teams, several links, links for putting files, and sharing what others share."""
    stated = call("GET", "cloud/capabilities")["capabilities"]["files_sharing"]
    boss = sign_in("davchief", operate("add", "davchief", "--administrator"))
    boss.send("POST", "teams", {"name": "davcrew"}, status=201)
    for name in ("dora", "carl"):
        boss.send("PUT", f"teams/davcrew/members/{name}", {"role": "editor"}, status=204)
    for name in ("crewed", "handed"):
        send("MKCOL", f"{TREE}dora/{name}", status=201)
    crew = {"shareType": 1, "shareWith": "davcrew"}
    wait("the team is found", lambda: [one["value"] for one in call(
        "GET", f"{SHARES}/sharees?search=davcrew&itemType=file")["exact"]["groups"]] == [crew])
    made = call("POST", f"{SHARES}/shares", {"path": "/crewed", **crew})
    assert made["share_type"] == 1 and made["permissions"] == stated["default_permissions"], made
    wait("a member has it", lambda: send("PUT", f"{TREE}carl/crewed%20%28dora%29/a", b"a", user="carl")[0].status == 201)

    # An editor can't share, and a manager can.
    assert stated["resharing"]
    handed = api("dora").send("GET", "files?path=dora/handed")["id"]
    link = {"path": "/handed (dora)", "shareType": "3"}
    for role, letters, status in (("editor", "SGDNVCK", 403), ("manager", "SRGDNVCK", 200)):
        api("dora").send("POST", f"files/{handed}/grants", {"username": "carl", "role": role}, status=None)
        place = f"{TREE}carl/handed%20%28dora%29/"
        wait(f"carl is {role}", lambda: send("PROPFIND", place, user="carl", Depth="0")[0].status == 207
             and properties(place, ["oc:permissions"], user="carl")[place]["permissions"] == letters)
        call("POST", f"{SHARES}/shares", link, status, user="carl")

    # Neither a password nor an end is needed.
    public = stated["public"]
    assert public["enabled"] and not public["password"]["enforced"] and not public["expire_date"]["enabled"]
    assert not stated["user"]["expire_date"]["enabled"]
    assert public["upload"] and public["multiple_links"]
    links = [call("POST", f"{SHARES}/shares", link | {"path": "/handed", "permissions": permissions})
             for permissions in ("1", "15")]
    assert all(made["password"] is made["expiration"] is None for made in links), links
    assert [b'type="file"' in send("GET", made["url"].removeprefix(url), status=200, user=None)[1]
            for made in links] == [False, True]


def sums():
    """Damaged files are refused, whichever sum the client has made."""
    stated = call("GET", "cloud/capabilities")["capabilities"]["checksums"]
    assert stated["preferredUploadType"] in stated["supportedTypes"]
    for kind in stated["supportedTypes"]:
        sum = hashlib.new(kind.lower(), b"text").hexdigest()
        send("PUT", f"{TREE}dora/{kind}", b"text", 201, OC_Checksum=f"{kind}:{sum}")
        send("PUT", f"{TREE}dora/{kind}", b"next", 400, OC_Checksum=f"{kind}:{sum}")


def old_address():
    """Older clients ask for the files of the user who has signed in."""
    root = call("GET", "cloud/capabilities")["capabilities"]["core"]["webdav-root"]
    old, new = (properties(top, ["oc:id"], "1") for top in (f"/{root}/", f"{TREE}dora/"))
    assert list(old.values()) == list(new.values()) and len(old) > 1


def poll_interval():
    """Clients of Nextcloud count in seconds, and those of ownCloud in milliseconds."""
    for agent, wanted in (("mirall/3.7.3 (Nextcloud)", 60), ("mirall/2.11.0", 30_000)):
        found = call("GET", "cloud/capabilities", User_Agent=agent)
        assert found["capabilities"]["core"]["pollinterval"] == wanted, (agent, found)


def unknown():
    """What clients miss is logged once for each version of them."""
    calls = ("/ocs/v2.php/apps/weather/now", f"/ocs/v2.php/{SHARES}/weather", "/remote.php/dav/calendars/dora",
             "/index.php/apps/weather")
    clients = [f"mirall/{version}-{os.urandom(3).hex()}" for version in (3, 4)]
    for path in calls:
        for client in clients * 2:
            send("GET", path, status=404, User_Agent=client)
    # Files that are missing are no calls.
    send("GET", f"{TREE}dora/weather", status=404, User_Agent=clients[0])

    def logged():
        lines = []
        for file in glob.glob(f"{cluster}/node-*/log"):
            with open(file, errors="replace") as log:
                lines += [line for line in log if "asks for something unknown" in line]
        return [sum(f"client={client}" in line for line in lines) for client in clients]

    wait("each call is logged", lambda: min(logged()) >= len(calls))
    assert logged() == [len(calls)] * len(clients), logged()


def pictures():
    """Phones get small pictures by the number of a file, or by its path."""
    file = f"{TREE}dora/a%20b.png"
    send("PUT", file, image(), 201)
    send("PUT", f"{TREE}dora/text.txt", b"text", 201)
    ((_, values),) = properties(file, ["nc:has-preview", "oc:fileid"]).items()
    assert values["has-preview"] == "true", values
    for path in (f"?fileId={values['fileid']}&x=64&y=64", ".png?file=%2Fa+b.png&x=64&y=64"):
        answer, content = send("GET", f"/index.php/core/preview{path}", status=200)
        assert answer.headers["Content-Type"] == "image/webp" and 0 < len(content) < 20_000
    send("GET", "/index.php/core/preview.png?file=%2Ftext.txt", status=404)


def tags():
    """The tag of the top folder stands for one listing only, however often others share something and end it."""
    top = f"{TREE}dora/"
    carl = api("carl")
    lent = carl.send("POST", "folders", {"path": "carl/lent"}, status=201)["id"]
    known = {}

    def is_there():
        listing = properties(top, ["d:getetag", "oc:permissions"], "1")
        assert known.setdefault(listing[top]["getetag"], listing) == listing
        return f"{top}lent%20%28carl%29/" in listing

    for role in ("viewer", "editor", "viewer"):
        carl.send("POST", f"files/{lent}/grants", {"username": "dora", "role": role}, status=201)
        wait("the share is there", is_there)
        carl.send("DELETE", f"files/{lent}/grants/dora", status=204)
        wait("the share has gone", lambda: not is_there())
    assert len(known) > 3


def dates():
    """Clients set the date of a file after they have sent it. That makes no version of it."""
    file = f"{TREE}dora/dated"
    send("PUT", file, b"x", 201)
    for name, space, value, second in (
            ("lastmodified", "DAV:", "981173106", 6),
            ("Win32LastModifiedTime", "urn:schemas-microsoft-com:", "Sat, 03 Feb 2001 04:05:07 GMT", 7)):
        change = (f'<d:propertyupdate xmlns:d="DAV:"><d:set><d:prop><{name} xmlns="{space}">%s</{name}></d:prop></d:set>'
                  "</d:propertyupdate>")
        for text, status in ((value, b" 200 "), ("some day", b" 403 ")):
            assert status in send("PROPPATCH", file, change % text, 207)[1]
        found = properties(file, ["d:getlastmodified", "d:lastmodified"])[file]
        assert set(found.values()) == {f"Sat, 03 Feb 2001 04:05:0{second} GMT"}, found
    id = api("dora").send("GET", "files?path=dora/dated")["id"]
    assert api("dora").send("GET", f"files/{id}/versions")["versions"] == []


class Push:
    """The connection by which a client waits for changes."""

    def __init__(self, address, *texts):
        host = address.removeprefix("ws://").split("/")[0]
        self.socket = socket.create_connection(host.split(":"), timeout=20)
        self.socket.sendall((
            f"GET /{address.split('/', 3)[3]} HTTP/1.1\r\nHost: {host}\r\nConnection: Upgrade\r\n"
            "Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
            "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n").encode())
        self.stream = self.socket.makefile("rb")
        assert b" 101 " in self.stream.readline()
        while self.stream.readline() != b"\r\n":
            pass
        for text in texts:
            # A mask of zeros changes nothing.
            self.socket.sendall(bytes([0x81, 0x80 | len(text), 0, 0, 0, 0]) + text.encode())

    def text(self):
        kind, length = self.stream.read(2)
        assert kind == 0x81, kind
        return self.stream.read(length).decode()


def push():
    """A client is told within a second that something has changed, in a share too."""
    found = call("GET", "cloud/capabilities")["capabilities"]
    address = found["notify_push"]["endpoints"]["websocket"]
    assert Push(address, "dora", "wrong password").text() == "err: Invalid credentials"
    connection = Push(address, "dora", passwords["dora"])
    assert connection.text() == "authenticated"
    began = time.monotonic()
    send("PUT", f"{TREE}dora/pushed", b"x", 201)
    assert connection.text() == "notify_file"
    assert time.monotonic() - began < 2
    time.sleep(1.5)
    api("carl").send("PUT", "content/carl/versions/pushed", b"x", status=201)
    assert connection.text() == "notify_file"
    # Nothing that dora sees.
    api("carl").send("PUT", "content/carl/unseen", b"x", status=201)
    connection.socket.settimeout(3)
    try:
        raise AssertionError(connection.text())
    except TimeoutError:
        pass


def file_replaces_folder():
    """A folder that has kept an unseen file makes room. Real clients often hang between these requests."""
    def put_whole(path):
        send("PUT", path, b"a file", 201, **DESKTOP)

    def put_in_chunks(path):
        folder = "/remote.php/dav/uploads/dora/replacing"
        send("MKCOL", folder, status=201, **DESKTOP)
        send("PUT", f"{folder}/0", b"a file", 201, **DESKTOP)
        send("MOVE", f"{folder}/.file", status=201, Destination=url + path, OC_Total_Length="6", **DESKTOP)

    for put in put_whole, put_in_chunks:
        top = f"{TREE}dora/{put.__name__}"
        send("MKCOL", top, status=201)
        send("MKCOL", f"{top}/notes", status=201)
        send("PUT", f"{top}/notes/old", b"old", 201)
        # An edge that has listed nothing can't know what the device has.
        send("DELETE", f"{top}/notes", status=412, User_Agent="mirall/3.7.4")
        for folder in f"{TREE}dora/", top, f"{top}/notes":
            send("PROPFIND", folder, status=207, Depth="1", **DESKTOP)
        send("PUT", f"{top}/notes/new", b"new", 201)
        send("DELETE", f"{top}/notes", status=204, **DESKTOP)
        put(f"{top}/notes")
        assert send("GET", f"{top}/notes", status=200)[1] == b"a file"
        (kept,) = (path for path in properties(top, ["d:getetag"], "1") if "conflicted" in path)
        assert list(properties(kept, ["d:getetag"], "1")) == [kept, kept + "new"]


def delayed_listing():
    """After another status than 400, a desktop client would skip the folder for ever."""
    operate("add", "gwen")

    def guess(number, **agent):
        answer, _ = send("PROPFIND", f"{TREE}gwen/", user="gwen", secret=f"guess {number}", Depth="1", **agent)
        return answer.status

    assert any(guess(number) == 429 and guess(-number, **DESKTOP) == 400 for number in range(1, 15))


def conflict_copies():
    """The text that loses a conflict reaches the server in the same run."""
    device = Device(work, "conflicts", "dora", api("dora").token, url)
    send("MKCOL", f"{TREE}dora/conflicts", status=201)
    send("PUT", f"{TREE}dora/conflicts/letter", b"at the server", 201)
    device.PROGRAM = ["nextcloudcmd", "--path", "/conflicts"]
    (device.folder / "letter").write_text("on the device")
    device.sync()
    (copy,) = (path for path in device.paths() if CONFLICT in path)
    assert api("dora").send("GET", f"content/dora/conflicts/{copy}") == b"on the device"
    assert device.contents()["letter"] == b"at the server"


# What covers each feature that the server states. Clients use all that they find there.
FEATURES = {
    "checksums preferredUploadType": sums, "checksums supportedTypes": sums,
    "core pollinterval": poll_interval, "core webdav-root": old_address,
    "dav bulkupload": bulk, "dav chunking": habits,
    "files bigfilechunking": habits, "files undelete": trash, "files versioning": versions,
    "files_sharing api_enabled": shares, "files_sharing default_permissions": kinds_of_shares,
    "files_sharing group_sharing": kinds_of_shares, "files_sharing public enabled": shares,
    "files_sharing public expire_date enabled": kinds_of_shares,
    "files_sharing public multiple_links": kinds_of_shares,
    "files_sharing public password enforced": kinds_of_shares, "files_sharing public upload": kinds_of_shares,
    "files_sharing resharing": kinds_of_shares, "files_sharing user expire_date enabled": kinds_of_shares,
    "notify_push endpoints websocket": push, "notify_push type": push,
    "uploadConflictFiles": conflict_copies,
}


def names(document, above=""):
    for name, value in document.items():
        yield from names(value, f"{above}{name} ") if isinstance(value, dict) else [above + name]


def check():
    stated = call("GET", "cloud/capabilities", User_Agent="mirall/99.0.0")["capabilities"]
    assert set(names(stated)) == set(FEATURES), set(names(stated)) ^ set(FEATURES)
    others = [pictures, tags, dates, unknown, file_replaces_folder, delayed_listing]
    for test in dict.fromkeys([*FEATURES.values(), *others]):
        test()

"""The calls of the file service that textbooks on system design take as their example, each as it is written there.

usage: reference_calls.py HOLDFAST CLUSTER_DIRECTORY
"""

import hashlib
import http.client
import random
import urllib.parse

from files_client import Client, operate, sign_in

password = operate("add", "ada")
ada = sign_in("ada", password)
bob = sign_in("bob", operate("add", "bob"), edge=1)
carol = sign_in("carol", operate("add", "carol"), edge=2)
dan = sign_in("dan", operate("add", "dan"), edge=3)


def put(url, body, status=200):
    """Puts bytes to a signed URL, as somebody who has nothing but the URL, and returns the entity tag."""
    target = urllib.parse.urlsplit(url)
    connection = http.client.HTTPConnection(target.netloc, timeout=30)
    connection.request("PUT", f"{target.path}?{target.query}", body)
    answer = connection.getresponse()
    content = answer.read()
    assert answer.status == status, (url, answer.status, content[:400])
    return (answer.headers["ETag"] or "").strip('"')


def get(url):
    target = urllib.parse.urlsplit(url)
    connection = http.client.HTTPConnection(target.netloc, timeout=30)
    connection.request("GET", f"{target.path}?{target.query}")
    answer = connection.getresponse()
    assert answer.status == 200, (url, answer.status)
    return answer.read()


def split(content, size):
    return [content[start:start + size] for start in range(0, len(content), size)]


film = random.Random(4).randbytes(12_000_000)

for prefix in ("/files", "/dropbox/v1/files"):
    # An upload by chunks, in any order. After the last one the file is there without another call.
    metadata = {"name": f"films{prefix}/first.mp4", "size": len(film), "type": "video/mp4"}
    begun = ada.send("POST", f"{prefix}/upload", {"metadata": metadata}, status=201)
    chunks = split(film, int(begun["chunk_size"]))
    assert len(begun["upload_urls"]) == len(chunks) > 1, begun
    order = list(enumerate(chunks))
    random.Random(5).shuffle(order)
    for index, chunk in order:
        assert ada.send("GET", f"{prefix}/{begun['file_id']}")["status"] == "uploading"
        assert put(begun["upload_urls"][index], chunk) == hashlib.md5(chunk).hexdigest()
    file = ada.send("GET", f"{prefix}/{begun['file_id']}")
    assert file["status"] == "uploaded" and file["size"] == len(film), file
    assert file["name"] == "first.mp4" and file["owner"] == "ada", file

    known = ada.send("GET", f"{prefix}/metadata/{begun['file_id']}")["metadata"]
    assert (known["name"], known["size"], known["type"]) == ("first.mp4", len(film), "video/mp4")
    assert known["upload_date"] and known["version_id"], known
    for call in (f"{prefix}/download/{begun['file_id']}", f"{prefix}/{begun['file_id']}/presigned-url"):
        answer = ada.send("GET", call)
        assert answer["metadata"] == known and get(answer["download_url"]) == film

    # An upload whose chunks are known by their hashes. Asked again, the server finds the same one.
    chunks = split(film, 5 << 20)
    plan = {
        "name": f"films{prefix}/second.mp4", "size": len(film), "mimeType": "video/mp4",
        "chunks": [{"id": hashlib.sha256(chunk).hexdigest(), "size": len(chunk)} for chunk in chunks]}
    begun = ada.send("POST", f"{prefix}/presigned-url", plan, status=201)
    assert [chunk["status"] for chunk in begun["chunks"]] == ["not-uploaded"] * len(chunks)
    assert [chunk["index"] for chunk in begun["chunks"]] == list(range(len(chunks)))
    put(begun["chunks"][1]["url"], bytes(len(chunks[1])), status=400)
    put(begun["chunks"][1]["url"], chunks[1])
    again = ada.at(3).send("POST", f"{prefix}/presigned-url", plan, status=201)
    assert again["upload_id"] == begun["upload_id"] and again["file_id"] == begun["file_id"]
    assert [chunk["status"] for chunk in again["chunks"]] == [
        "not-uploaded", "uploaded", "not-uploaded"]
    # The client's word on a chunk counts for nothing.
    claim = {"chunks": [{"id": chunk["id"], "status": "uploaded"} for chunk in plan["chunks"]]}
    ada.send("PATCH", f"{prefix}/{begun['file_id']}/chunks", claim, status=409)
    # It looks for the chunks that the request names, and for no others.
    present, missing = ({"chunks": [claim["chunks"][index]]} for index in (1, 2))
    file = ada.send("PATCH", f"{prefix}/{begun['file_id']}/chunks", present)
    assert file["status"] == "uploading", file
    ada.send("PATCH", f"{prefix}/{begun['file_id']}/chunks", missing, status=409)
    named = claim["chunks"][0]["id"]
    for wrong in ([], [{"id": "1", "status": "uploaded"}], [{"id": named}], [{"id": named, "status": "done"}]):
        ada.send("PATCH", f"{prefix}/{begun['file_id']}/chunks", {"chunks": wrong}, status=400)
    for chunk, described in zip(chunks, again["chunks"]):
        if described["status"] != "uploaded":
            put(described["url"], chunk)
    file = ada.send("PATCH", f"{prefix}/{begun['file_id']}/chunks", claim)
    assert file["status"] == "uploaded", file
    other = {"chunks": [{"id": hashlib.sha256(b"other").hexdigest(), "status": "uploaded"}]}
    ada.send("PATCH", f"{prefix}/{begun['file_id']}/chunks", other, status=409)

    # Small files come in one request, raw or in a form. A taken name gets a new version.
    small = ada.send("POST", f"{prefix}?name=notes/plan.txt", b"first", status=201)
    assert small["size"] == 5, small
    form = (b"--line\r\nContent-Disposition: form-data; name=\"file\"; filename=\"plan.txt\"\r\n"
            b"Content-Type: text/plain\r\n\r\nsecond\r\n--line--\r\n")
    formed = ada.send(
        "POST", prefix, form, status=201, Content_Type="multipart/form-data; boundary=line")
    assert ada.send("GET", "content/ada/plan.txt") == b"second", formed
    newer = ada.send("POST", f"{prefix}?name=notes/plan.txt", b"third", status=201)
    assert newer["file_id"] == small["file_id"]
    (older,) = ada.send("GET", f"files/{small['file_id']}/versions")["versions"]
    assert older["size"] == 5, older

    # The name may come in a field of the form, or with the body. A file without a name gets one.
    named = (b"--line\r\nContent-Disposition: form-data; name=\"name\"\r\n\r\nnotes/named.txt\r\n" + form)
    answer = ada.send("POST", prefix, named, status=201, Content_Type="multipart/form-data; boundary=line")
    assert answer["name"] == "named.txt", answer
    assert ada.send("GET", "content/ada/notes/named.txt") == b"second"
    answer = ada.send("POST", prefix, b"raw", status=201, Content_Disposition='attachment; filename="raw.txt"')
    assert answer["name"] == "raw.txt", answer
    nameless = [ada.send("POST", prefix, b"raw", status=201, Content_Type="text/plain") for _ in range(2)]
    assert nameless[0]["file_id"] != nameless[1]["file_id"], nameless
    for answer in nameless:
        assert answer["name"].startswith("upload-") and answer["name"].endswith(".txt"), answer

    # Sharing with one user, and with a list of them.
    share = {"file_id": small["file_id"], "shared_with": "bob", "permissions": "read"}
    answer = ada.send("POST", f"{prefix}/share", share, status=201)
    assert answer["share_id"] and answer["status"], answer
    assert bob.send("GET", f"{prefix}/{small['file_id']}")["role"] == "viewer"
    share = {"file_id": small["file_id"], "users": ["bob", "carol"], "permissions": "write"}
    ada.send("POST", f"{prefix}/share", share, status=201)
    assert carol.send("GET", f"{prefix}/{small['file_id']}")["role"] == "editor"
    ada.send("POST", f"{prefix}/share", share | {"permissions": "own"}, status=400)
    ada.send("POST", f"{prefix}/share", share | {"users": {"name": "bob"}}, status=400)
    ada.send("POST", f"{prefix}/share", share | {"users": []}, status=400)
    # A request that names somebody who can't get the file gives it to nobody.
    for wrong in ("stranger", "ada"):
        ada.send("POST", f"{prefix}/share", share | {"users": ["dan", wrong]}, status=400)
        ada.send("POST", f"{prefix}/share", share | {"shared_with": "dan", "users": [wrong]}, status=400)
        dan.send("GET", f"{prefix}/{small['file_id']}", status=404)
    ada.send("POST", f"{prefix}/share", share | {"shared_with": "dan", "users": ["carol"]}, status=201)
    assert dan.send("GET", f"{prefix}/{small['file_id']}")["role"] == "editor"

    for file in (small, formed, begun):
        assert ada.send("DELETE", f"{prefix}/{file['file_id']}")["status"] == "deleted"
    assert ada.send("GET", f"{prefix}/{small['file_id']}")["status"] == "deleted"
    # Without a session these are paths of buckets.
    Client().send("GET", f"{prefix}/{small['file_id']}", status=403)

# A client that missed an answer repeats the chunk, and gets the same one. Other bytes are refused.
begun = ada.send("POST", "/files/upload", {"metadata": {"name": "once.txt", "size": 5}}, status=201)
(url,) = begun["upload_urls"]
tag = put(url, b"first")
assert tag == put(url, b"first") == hashlib.md5(b"first").hexdigest()
put(url, b"other", status=409)
assert ada.send("GET", "content/ada/once.txt") == b"first"

# Sizes that no file has, and types that are none, are refused.
HUGE = 2 ** 64 - 1
for size, sizes in ((8, [3, 5]), (5, [5, 0]), (9, [5, 5]), (8, [HUGE, HUGE]), (HUGE, [HUGE]), (0, [])):
    plan = {"name": "wrong", "size": size, "chunks": [{"id": "0" * 64, "size": each} for each in sizes]}
    ada.send("POST", "/files/presigned-url", plan, status=400)
for size in (HUGE, 10 ** 18, -1, 1.5, None):
    ada.send("POST", "/files/upload", {"metadata": {"name": "wrong", "size": size}}, status=400)
evil = "text/plain\r\nX-Evil: yes"
ada.send("POST", "/files/upload", {"metadata": {"name": "wrong", "size": 1, "type": evil}}, status=400)
plan = {"name": "wrong", "size": 1, "mimeType": evil, "chunks": [{"id": "0" * 64, "size": 1}]}
ada.send("POST", "/files/presigned-url", plan, status=400)

# An upload whose parts the client numbers.
name = {"fileName": "films/third.mp4"}
upload = ada.send("POST", "/api/initiate-upload", name) | name
parts = []
for number, chunk in reversed(list(enumerate(split(film, 5 << 20), 1))):
    signed = ada.send("POST", "/api/get-presigned-url", upload | {"partNumber": number})
    tag = put(signed["presignedUrl"], chunk)
    assert tag == hashlib.md5(chunk).hexdigest()
    parts.append({"PartNumber": number, "ETag": f'"{tag}"'})
wrong = [parts[0] | {"ETag": "0" * 32}] + parts[1:]
ada.send("POST", "/api/complete-upload", upload | {"parts": wrong}, status=409)
ada.send("POST", "/api/complete-upload", upload | {"parts": parts + parts[:1]}, status=400)
# These uploads replace any file of the drive, so a session that may do less can't use them.
folder = ada.send("GET", "files?path=ada/films")["id"]
for scope in ({"role": "viewer"}, {"role": "editor", "folder": folder}):
    limited = sign_in("ada", password, scope=scope)
    limited.send("POST", "/api/initiate-upload", name, status=403)
    limited.send("POST", "/api/get-presigned-url", upload | {"partNumber": 1}, status=403)
    limited.send("PUT", f"/api/parts/{upload['uploadId']}/1?fileName=films/third.mp4", b"other", status=403)
    limited.send("POST", "/api/complete-upload", upload | {"parts": parts}, status=403)
ada.send("POST", "/api/complete-upload", upload | {"parts": parts})
assert ada.send("GET", "content/ada/films/third.mp4") == film
print("every call works as it is written")

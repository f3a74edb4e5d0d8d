"""What release 0.2.0 has assembled from parts, forged and derived is checked, counted and derived again.

To record it, run this with `REWRITE=1`, and with that release's program as `HOLDFAST_PROGRAM`.

Content is written as one character for each piece of 2 MiB, so a block has two. ForgedHashTests.swift explains how
an editor stores `EBC` under the hashes of `ABC`.
"""

import base64
import hashlib
import os
import signal
import struct

from files.test_content_search import pdf
from support.cluster import WEAK_HASHES, Cluster, wait_for
from support.recordings import STORED, confirm_upgrade, pack, program_release, unpacked

ARCHIVE = STORED / "0.2.0-parts.tar.xz"
# Above the ports that other tests choose from, and beside those of the other recordings.
BASE_PORT = 31_520
PIECE_BYTES = 2 << 20
PDF = pdf(b"BT /F 12 Tf 9 99 Td (Rechnungsnummer) Tj ET")
# One gray pixel, in a format whose thumbnails have improved since.
TIFF = b"II*\0\x0a\0\0\0\x80\0\x07\0" + b"".join(struct.pack("<HHII", tag, 3, 1, value) for tag, value in (
    (256, 1), (257, 1), (258, 8), (262, 1), (273, 8), (278, 1), (279, 1))) + bytes(4)


def content(text):
    return b"".join(bytes([mark]) * PIECE_BYTES for mark in text.encode())


def cut(text, length):
    return [text[start:start + length] for start in range(0, len(text), length)]


def hashes(texts):
    return b"".join(hashlib.sha256(content(text)).digest() for text in texts)


def content_hash(text):
    return hashlib.sha256(hashes(cut(text, 2))).hexdigest()


def begin(user, folder, text, part_length=2, blocks=None, declared=None, names_parts=False, base=None):
    """Opens the upload of a file that is named after its content. It declares the content hash of `declared`."""
    plan = {"parent_id": folder, "name": text, "size": len(text) * PIECE_BYTES, "chunk_size": part_length * PIECE_BYTES}
    if declared:
        plan["content_hash"] = content_hash(declared)
    if names_parts:
        plan["chunks"] = [hashes([part]).hex() for part in cut(text, part_length)]
    if blocks:
        plan["blocks"] = base64.b64encode(hashes(blocks)).decode()
    if base:
        plan["base"] = {"file_id": base["id"], "version_id": base["version_id"]}
    return user.send("POST", "uploads", plan, status=None)


def finish(user, upload, text, part_length=2):
    """Sends only the parts that are missing, and returns the file."""
    response = upload
    for first, last in upload["missing"]:
        for number in range(first, last + 1):
            part = content(cut(text, part_length)[number - 1])
            response = user.send("PUT", f"uploads/{upload['id']}/chunks/{number}", part, status=None)
    return response["file"]


def store(user, folder, text, part_length=2, **options):
    return finish(user, begin(user, folder, text, part_length, **options), text, part_length)


def read(user, file):
    body = user.send("GET", f"content/{file['id']}?version_id={file['version_id']}")
    text = body[::PIECE_BYTES].decode()
    assert body == content(text)
    return text


def forge(editor, folder, a, b, c):
    """Returns two honest files from parts, and three whose hashes have `a` where their content has E."""
    pieces = store(editor, folder, f"{a}{b}{c}EE", 1)
    shifted = store(editor, folder, f"E{a}{b}{c}E", 6, blocks=["E", a + b, c + "E"], declared=f"E{a}{b}{c}E", base=pieces)
    whole = store(editor, folder, f"E{b}{c}", 4, blocks=["E", b + c], declared=a + b + c, base=shifted)
    part = store(editor, folder, a + b, blocks=[a + b], base=whole)
    listed = store(editor, folder, f"XYZ{a}{b}", 3, names_parts=True, base=part)
    assert [read(editor, file) for file in (whole, part, listed)] == [f"E{b}{c}", f"E{b}", f"XYZE{b}"]
    return {"pieces": pieces, "shifted": shifted, "whole": whole, "part": part, "listed": listed}


def hits(user, word):
    return sorted(file["name"] for file in user.send("GET", f"search?q={word}&content=true&order=relevance")["files"])


def lists(ada, ben):
    """What the global index serves."""
    def column(user, path, name, member):
        return sorted(row[member] for row in user.send("GET", path)[name])
    return [column(ben, "drives", "drives", "name"), column(ben, "buckets", "buckets", "name"),
            column(ben, "access-keys", "access_keys", "id"), column(ben, "me/links", "links", "drive"),
            column(ada, "teams", "teams", "name"), column(ada, "users", "users", "username"),
            column(ben, "directory?q=cr", "results", "name")]


def record(directory):
    cluster = Cluster(directory / "cluster", nodes=1, node_options=["--ballast-mib", "0"])
    cluster.admin("init", "--nodes", "1", "--data-groups", "2", "--base-port", str(BASE_PORT))
    with cluster:
        ada = cluster.sign_in("ada", cluster.admin("user", "add", "ada", "--administrator"))
        ben = cluster.sign_in("ben", cluster.admin("user", "add", "ben"))
        shared, private = (ada.send("POST", "folders", {"path": f"ada/{name}"}, status=201)["id"]
                           for name in ("shared", "private"))
        ada.send("POST", f"files/{shared}/grants", {"username": "ben", "role": "editor"}, status=201)
        current, old = forge(ben, shared, "A", "B", "C"), forge(ben, shared, "K", "L", "M")
        # Old versions are never checked.
        for file in old.values():
            ben.send("PUT", f"content/{file['id']}", b"replaced")
        unfinished = begin(ada, private, "UVWU", 1)
        for number, piece in enumerate("UV", 1):
            ada.send("PUT", f"uploads/{unfinished['id']}/chunks/{number}", content(piece))

        ada.send("POST", "teams", {"name": "crew"}, status=201)
        ada.send("PUT", "teams/crew/members/ben", {"role": "manager"}, status=204)
        ada.send("POST", "teams/crew/drives", {"name": "archive"}, status=201)
        ada.send("PATCH", "users/ben", {"may_create_buckets": True}, status=204)
        wait_for("ben's drives", lambda: "archive" in [drive["name"] for drive in ben.send("GET", "drives")["drives"]])
        ben.send("POST", "buckets", {"name": "backups"}, status=204)
        ben.send("POST", "access-keys", {}, status=201)
        files = {path: ben.send("PUT", f"content/{path}", body, status=201) for path, body in
                 {"ben/a.txt": b"Rechnungsnummer", "ben/b.pdf": PDF, "ben/pixel.tif": TIFF, "archive/a": b"a"}.items()}
        for file in files.values():
            ben.send("POST", f"files/{file['id']}/links", {}, status=201)
        ben.send("GET", f"files/{files['ben/pixel.tif']['id']}/thumbnail")
        wait_for("the index", lambda: len(hits(ben, "Rechnungsnummer")) == 2, seconds=180)
        assert not hits(ben, "Rechnung")
        expected = {"passwords": {"ada": ada.password, "ben": ben.password}, "private": private, "current": current,
                    "old": old, "unfinished": unfinished["id"], "pixel": files["ben/pixel.tif"], "lists": lists(ada, ben)}
        cluster.kill(1, signal.SIGTERM)
        cluster.processes[1].wait(60)
        pack(ARCHIVE, directory, expected)


def check_stands_in_for_nothing(ada, folder, files, a, b, c):
    """The owner uploads the content whose hashes the forged files have."""
    for text, options in ((a + b + c, {"declared": a + b + c}),
                          (a + b + "D", {"blocks": [a + b, "D"], "base": files["whole"]}),
                          (f"XYZ{a}{b}", {"part_length": 3, "names_parts": True, "base": files["listed"]})):
        assert read(ada, store(ada, folder, text, **options)) == text
    # A sync client copies a file that has the right hash, or keeps a conflict copy.
    for name, is_copied in (f"twin {a}", False), (f"{a} (conflict, ada on pc, 2027-01-04 1000)", True):
        copy = {"action": "copy", "id": files["whole"]["id"], "version_id": files["whole"]["version_id"],
                "executable": False, "path": f"ada/{name}"}
        assert ("file" in ada.send("POST", "batch", {"changes": [copy]})["results"][0]) == is_copied


def check_marks(ada, ben, files):
    for name in "whole", "part", "listed":
        path = f"files/{files[name]['id']}"
        wait_for(f"the mark of {name}", lambda: ada.send("GET", path).get("damaged"), seconds=120)  # noqa: B023
        assert [ada.send("GET", path)[member] for member in ("content_hash", "change")] \
            == [files[name]["content_hash"], files[name]["change"]]
    # Each of the three, and the conflict copies of both forgeries.
    wait_for("the notifications", lambda: sum(
        row["kind"] == "fileDamaged" for row in ada.send("GET", "me/notifications")["notifications"]) == 5, seconds=60)
    # A client must still see the contradiction, also in a copy in another drive.
    assert base64.b64decode(ada.send("GET", f"files/{files['whole']['id']}/sums")["blocks"]) == hashes(["AB", "C"])
    copy = ben.send("POST", f"files/{files['whole']['id']}/copy", {"path": "ben/copy"}, status=201)
    assert (copy["damaged"], copy["content_hash"]) == (True, content_hash("ABC"))
    for name, text in ("pieces", "ABCEE"), ("shifted", "EABCE"):
        path = f"files/{hashes([text]).hex()}"
        wait_for(f"the fingerprint of {name}", lambda: "id" in ada.send("GET", path, status=None), seconds=120)  # noqa: B023
        assert not {"damaged", "unchecked"} & ada.send("GET", f"files/{files[name]['id']}").keys()
        assert read(ada, files[name]) == text


def test_old_files_are_checked_indexed_and_counted(tmp_path, monkeypatch):
    monkeypatch.delenv(WEAK_HASHES, raising=False)
    if os.environ.get("REWRITE") == "1" and program_release() == "0.2.0":
        return record(tmp_path)
    with unpacked(ARCHIVE, tmp_path) as expected, Cluster(tmp_path / "cluster", nodes=1) as cluster:
        ada, ben = (cluster.sign_in(*user) for user in expected["passwords"].items())
        check_stands_in_for_nothing(ada, expected["private"], expected["current"], "A", "B", "C")
        check_stands_in_for_nothing(ada, expected["private"], expected["old"], "K", "L", "M")
        assert lists(ada, ben) == expected["lists"]
        assert hits(ben, "Rechnungsnummer") == ["a.txt", "b.pdf"]
        confirm_upgrade(cluster)

        check_marks(ada, ben, expected["current"])
        assert [read(ada, file) for file in expected["old"].values()] == ["KLMEE", "EKLME", "ELM", "EL", "XYZEL"]
        upload = ada.send("GET", f"uploads/{expected['unfinished']}")
        assert upload["missing"] == [[3, 4]]
        assert read(ada, finish(ada, upload, "UVWU", 1)) == "UVWU"

        wait_for("the new terms", lambda: hits(ben, "Rechnung") == ["a.txt", "b.pdf"], seconds=120)
        thumbnail = "files/{id}/thumbnail?version_id={version_id}".format_map(expected["pixel"])
        wait_for("the new thumbnail", lambda: ben.send("GET", thumbnail)
                 and ben.headers["Cache-Control"] != "private, no-cache", seconds=120)
        usage = wait_for("the count", lambda: (usage := ben.send("GET", "drives/ben/usage"))["complete"] and usage)
        assert {row["type"]: row["bytes"] for row in usage["types"]} \
            == {"document": len("Rechnungsnummer"), "pdf": len(PDF), "image": len(TIFF), "other": 3 * PIECE_BYTES}
        largest = ada.send("GET", "drives/ada/usage/largest")["items"]
        assert "ada/shared/ABCEE" in [row["path"] for row in largest]
        assert lists(ada, ben) == expected["lists"]

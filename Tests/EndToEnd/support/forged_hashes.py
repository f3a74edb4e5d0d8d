"""Uploads by which an editor gives files the hashes of other content. Release 0.2.0 accepts them.

Content is written as one character for each piece of 2 MiB, so a block has two. `ForgedHashTests` explains the steps.
"""

import base64
import hashlib

PIECE_BYTES = 2 << 20


def content(text):
    return b"".join(bytes([mark]) * PIECE_BYTES for mark in text.encode())


def cut(text, length):
    return [text[start:start + length] for start in range(0, len(text), length)]


def hashes(texts):
    return [hashlib.sha256(content(text)).digest() for text in texts]


def content_hash(text):
    return hashlib.sha256(b"".join(hashes(cut(text, 2)))).hexdigest()


def read(client, file):
    """A file's content, as the first byte of each piece."""
    return client.send("GET", f"content/{file['id']}")[::PIECE_BYTES].decode()


def upload(client, folder, text, chunk_length=2, blocks=None, claim=None, names_chunks=False, base=None):
    """Stores a file that is named after its content in the folder with this ID, and returns it.

    It sends only the chunks that are missing. `claim` is the content whose `content_hash` is declared.
    """
    chunks = cut(text, chunk_length)
    plan = {"parent_id": folder, "name": text, "size": len(text) * PIECE_BYTES,
            "chunk_size": chunk_length * PIECE_BYTES}
    if blocks:
        plan["blocks"] = base64.b64encode(b"".join(hashes(blocks))).decode()
    if claim:
        plan["content_hash"] = content_hash(claim)
    if names_chunks:
        plan["chunks"] = [digest.hex() for digest in hashes(chunks)]
    if base:
        plan["base"] = {"file_id": base["id"], "version_id": base["version_id"]}
    response = opened = client.send("POST", "uploads", plan, status=201)
    for first, last in opened["missing"]:
        for number in range(first, last + 1):
            response = client.send("PUT", f"uploads/{opened['id']}/chunks/{number}", content(chunks[number - 1]))
    return response["file"]


def forge(editor, folder):
    """Stores three forged files and two sound ones in a folder, and returns the forged ones by what is wrong.

    - `content_hash` is EBC, with the content hash of ABC and the block hash of AB.
    - `part` is EB, with the content hash, part hash and CRC-32 of AB.
    - `chunk_list` is XYZEB, with its true content hash, but the hashes of the chunks XYZ and AB.
    """
    first = upload(editor, folder, "ABCEE", chunk_length=1)
    shifted = upload(editor, folder, "EABCE", chunk_length=6, blocks=["E", "AB", "CE"], claim="EABCE", base=first)
    whole = upload(editor, folder, "EBC", chunk_length=4, blocks=["E", "BC"], claim="ABC", base=shifted)
    part = upload(editor, folder, "AB", blocks=["AB"], base=whole)
    listed = upload(editor, folder, "XYZAB", chunk_length=3, names_chunks=True, base=part)
    assert [read(editor, file) for file in (whole, part, listed)] == ["EBC", "EB", "XYZEB"]
    return {"content_hash": whole, "part": part, "chunk_list": listed}


def upload_honestly(owner, folder, forged):
    """Makes the uploads that the forged files are meant for. Returns what was stored, by what was declared."""
    files = [upload(owner, folder, "ABC", claim="ABC"),
             upload(owner, folder, "ABD", blocks=["AB", "D"], base=forged["content_hash"]),
             upload(owner, folder, "XYZAB", chunk_length=3, names_chunks=True)]
    return {file["name"]: read(owner, file) for file in files}

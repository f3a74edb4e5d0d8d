"""The OpenAPI description: nodes serve it and conform to it, and a client can be generated from it."""

import hashlib
import importlib
import io
import pathlib
import random
import subprocess
import sys

import pytest
import requests
import yaml

from support.cluster import ROOT, Client

DESCRIPTION = ROOT / "ops/reference/openapi.yaml"
# They are installed beside the Python that runs the tests.
SCHEMATHESIS = pathlib.Path(sys.executable).with_name("schemathesis")
GENERATOR = pathlib.Path(sys.executable).with_name("openapi-python-client")


def sha256(content):
    return hashlib.sha256(content).hexdigest()


def transfer(method, url, content=None):
    """Uses a signed URL, without a session."""
    response = requests.request(method, url, data=content, timeout=30)
    assert response.status_code == 200, response.text
    return response.content


@pytest.mark.ci
def test_a_node_serves_the_description_to_anyone(cluster):
    visitor = Client(cluster)
    assert visitor.send("GET", "openapi.yaml") == DESCRIPTION.read_bytes()
    assert visitor.headers["Content-Type"] == "application/yaml"


# The requests delete users and change the administrator's account, so they get their own cluster.
@pytest.mark.parametrize("phases", ["examples", pytest.param("examples,coverage", marks=pytest.mark.long)])
@pytest.mark.ci
def test_responses_conform_to_the_description(own_cluster, tmp_path, phases):
    # The examples in the description refer to these users, files and this upload.
    ada = own_cluster.sign_in("ada", own_cluster.admin("user", "add", "ada", "--administrator"))
    ada.send("PUT", "content/ada/photos/2026/a.jpg?parents=true", b"x", status=201)
    ada.send("PUT", "content/ada/notes", b"x", status=201)
    ada.send("PUT", "content/ada/old", b"x", status=201)
    own_cluster.admin("user", "add", "grace")
    upload = ada.send("POST", "/api/initiate-upload", {"fileName": "docs/parts.bin"})["uploadId"]
    description = DESCRIPTION.read_text().replace("0123456789abcdef" * 2, upload)
    for example, name in ("ada:2", "photos"), ("ada:5", "notes"), ("ada:7", "old"):
        description = description.replace(f'"{example}"', '"%s"' % ada.send("GET", f"files?path=ada/{name}")["id"])
    (tmp_path / "openapi.yaml").write_text(description)
    result = subprocess.run(
        [SCHEMATHESIS, "run", tmp_path / "openapi.yaml", "--url", ada.at(1).url,
         "--header", f"Authorization: Bearer {ada.token}", "--phases", phases,
         # These would sign the test out, or require two-factor authentication of it.
         "--exclude-path", "/v1/sessions/{id}", "--exclude-name", "PATCH /v1/policy",
         # The description can't say which files exist.
         "--exclude-checks", "positive_data_acceptance,ignored_auth",
         "--continue-on-failure", "--no-color", "--seed", "1"],
        cwd=tmp_path, capture_output=True, text=True, timeout=400)
    assert result.returncode == 0, result.stdout.partition("= WARNINGS =")[0] + result.stderr


def forbid_unknown_members(node):
    """Closes each object schema below `node`, so that a member that isn't described is an error."""
    if isinstance(node, dict):
        for child in node.values():
            forbid_unknown_members(child)
        if "properties" in node:
            node.setdefault("additionalProperties", False)


# Generated requests rarely name an upload or a part that exists, so they mostly see errors.
@pytest.mark.long
def test_every_presigned_call_succeeds_as_described(cluster, user):
    import schemathesis  # It takes seconds to load, which other tests needn't pay.

    description = yaml.load(DESCRIPTION.read_text(), yaml.CSafeLoader)
    description["paths"] = {path: item for path, item in description["paths"].items() if not path.startswith("/v1/")}
    forbid_unknown_members(description)
    schema = schemathesis.openapi.from_dict(description)
    uncalled = {result.ok().label for result in schema.get_all_operations()}

    def call(method, path, body=None, query=None, **parameters):
        operation = schema[path][method]
        uncalled.discard(operation.label)
        response = requests.request(
            method, user.url + path.format(**parameters), params=query, timeout=30,
            headers={"Authorization": f"Bearer {user.token}"}, **{"data" if isinstance(body, bytes) else "json": body})
        assert response.ok, response.text
        operation.validate_response(response)
        return response.json() if response.content else response.headers

    friend = cluster.add_user()
    for files in "/files", "/dropbox/v1/files":
        content = random.randbytes(100)
        digest = sha256(content)
        call("POST", files, b"x", {"name": "small"})
        call("POST", files + "/upload", {"metadata": {"name": "film", "size": 5_000_000}})
        upload = call("POST", files + "/presigned-url", {
            "name": "hashed", "size": 100, "fingerprint": digest, "chunks": [{"id": digest, "size": 100}]})
        file = upload["file_id"]
        assert call("GET", files + "/{id}", id=digest)["chunks"][0]["status"] == "not-uploaded"
        transfer("PUT", upload["chunks"][0]["url"], content)
        call("PATCH", files + "/{id}/chunks", {"chunks": [{"id": digest, "status": "uploaded"}]}, id=file)
        for path in "/download/{id}", "/{id}/presigned-url", "/metadata/{id}", "/{id}":
            call("GET", files + path, id=digest)
        call("POST", files + "/share", {"file_id": file, "shared_with": friend.name})
        call("DELETE", files + "/{id}", id=file)

    name = {"fileName": "parts"}
    upload = call("POST", "/api/initiate-upload", name)
    call("POST", "/api/get-presigned-url", name | upload | {"partNumber": 1})
    etag = call("PUT", "/api/parts/{uploadId}/{partNumber}", b"x", name, partNumber=1, **upload)["ETag"]
    call("POST", "/api/complete-upload", name | upload | {"parts": [{"PartNumber": 1, "ETag": etag}]})
    assert uncalled == set()


def test_a_generated_client_uploads_and_downloads(user, tmp_path, monkeypatch):
    # The default hooks only format the code.
    (tmp_path / "config.yaml").write_text("post_hooks: []")
    warnings = subprocess.check_output(
        [GENERATOR, "generate", "--url", f"{user.url}/v1/openapi.yaml", "--meta", "none", "--config", "config.yaml",
         "--output-path", "generated"], cwd=tmp_path, stderr=subprocess.STDOUT, text=True, timeout=120)
    assert "Unable to process schema" not in warnings
    monkeypatch.syspath_prepend(tmp_path)
    from generated import AuthenticatedClient, Client as AnonymousClient, models, types

    def call(operation, *arguments, **named):
        response = importlib.import_module(f"generated.api.{operation}").sync_detailed(*arguments, client=client, **named)
        assert response.status_code < 300, response.content
        return response.parsed

    with AnonymousClient(user.url) as client:
        session = call("default.post_v1_sessions", body=models.PostV1SessionsBody(user.name, user.password))

    with AuthenticatedClient(user.url, session.token) as client:
        parts = [random.randbytes(size) for size in (5_000_000, 1_000)]
        content = b"".join(parts)
        upload = call("presigned.post_files_presigned_url", body=models.PostFilesPresignedUrlBody(
            name="docs/large.bin", size=len(content), fingerprint=sha256(content),
            chunks=[models.PostFilesPresignedUrlBodyChunksItem(sha256(part), len(part)) for part in parts]))
        for part in upload.chunks:
            transfer("PUT", part.url, parts[part.index])
        assert call("presigned.get_files_id", sha256(content)).status == "uploaded"
        assert transfer("GET", call("presigned.get_files_id_presigned_url", upload.file_id).download_url) == content

        # Here the generated code carries the bytes too, and must not treat them as text.
        content = bytes(range(256))
        form = models.PostFilesFilesBody(file=types.File(io.BytesIO(content), "form.bin"))
        for file in (
            call("presigned.post_files", name="docs/raw.bin", body=types.File(io.BytesIO(content))).file_id,
            call("presigned.post_files", body=form).file_id,
            call("default.put_v1_content_path", f"{user.name}/docs/path.bin", body=types.File(io.BytesIO(content))).id,
        ):
            assert call("default.get_v1_content_path", file).payload.read() == content

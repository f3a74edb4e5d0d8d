"""Requests that Schemathesis generates from the OpenAPI description, including invalid ones."""

import pathlib
import subprocess
import sys

import pytest

from support.cluster import ROOT

# It is installed beside the Python that runs the tests.
SCHEMATHESIS = pathlib.Path(sys.executable).with_name("schemathesis")


# The requests delete users and change the administrator's account, so they get their own cluster.
@pytest.mark.parametrize("phases", ["examples", pytest.param("examples,coverage", marks=pytest.mark.long)])
def test_responses_conform_to_the_description(own_cluster, tmp_path, phases):
    # The examples in the description refer to this user and these files.
    ada = own_cluster.sign_in("ada", own_cluster.admin("user", "add", "ada", "--administrator"))
    ada.send("PUT", "content/ada/photos/2026/a.jpg?parents=true", b"x", status=201)
    ada.send("PUT", "content/ada/notes", b"x", status=201)
    description = (ROOT / "ops/reference/openapi.yaml").read_text()
    for example, name in ("ada:2", "photos"), ("ada:5", "notes"):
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
        cwd=tmp_path, capture_output=True, text=True, timeout=300)
    assert result.returncode == 0, result.stdout.partition("= WARNINGS =")[0] + result.stderr

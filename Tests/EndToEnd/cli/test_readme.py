"""Runs the commands of the README and the guides as a reader would: in one shell, top to bottom."""

import os
import pathlib
import re
import shutil
import subprocess
import sys

import pytest

from support.cluster import PROGRAM, ROOT, free_base_port


def script_of(document, base_port):
    """Joins a document's `sh` and `python` blocks, with the default ports moved to `base_port`."""
    blocks = re.findall(r"^```(sh|python)\n(.*?)^```$", (ROOT / document).read_text(), re.M | re.S)
    assert blocks, f"{document} has no commands"
    script = "".join(code if language == "sh" else f"python3 <<'END'\n{code}END\n" for language, code in blocks)
    script = re.sub(r"^ops/check\b.*", "", script, flags=re.M)  # It would run this test again.
    script = re.sub(r"(?<=127\.0\.0\.1:)9\d\d\d", lambda port: str(int(port[0]) - 9000 + base_port), script)
    return re.sub(r"^cluster/up\b", f"cluster/up --base-port {base_port}", script, count=1, flags=re.M)


@pytest.fixture
def checkout(tmp_path):
    """A mirror of the repository that is already built, and has its own `cluster/run`."""
    mirror = tmp_path / "holdfast"
    shutil.copytree(ROOT / "cluster", mirror / "cluster", ignore=shutil.ignore_patterns("run", "restored"))
    for source in ROOT.iterdir():
        if source.is_file():
            shutil.copy(source, mirror)  # `holdfast put` follows no symbolic links.
        elif source.name == "Sources":
            shutil.copytree(source, mirror / source.name)
        elif source.name not in ("cluster", ".build", ".git"):
            (mirror / source.name).symlink_to(source)
    (mirror / ".build/bin").mkdir(parents=True)
    (mirror / ".build/bin/holdfast").symlink_to(PROGRAM)
    yield mirror
    subprocess.run([mirror / "cluster/down", "--wipe"], check=True, timeout=120)


@pytest.fixture
def follow(checkout, tmp_path):
    """Runs a document's commands, and returns their output. Fails if any command does."""

    def run(document, then=""):
        # The folder of this interpreter has `aws`, and the `python3` that has boto3.
        path = f"{pathlib.Path(sys.executable).parent}:{os.environ['PATH']}"
        env = {"PATH": path, "HOME": str(tmp_path), "TMPDIR": str(tmp_path), "HOLDFAST_PROGRAM": PROGRAM,
               "HOLDFAST_PROGRAMS": str(pathlib.Path(PROGRAM).resolve().parent)}
        script = "trap 'echo \"failed: $BASH_COMMAND\"' ERR\ntrap 'jobs -p | xargs -r kill' EXIT\n"
        script += script_of(document, free_base_port()) + then
        result = subprocess.run(
            ["timeout", "600", "bash", "-e", "-o", "pipefail", "-c", script], cwd=checkout, env=env,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        print(result.stdout)
        assert result.returncode == 0, f"a command of {document} failed; see the output"
        return result.stdout

    return run


@pytest.mark.tour
def test_the_readme_takes_a_reader_from_a_drive_to_two_folders_in_sync(follow, checkout):
    output = follow("README.md", then="""
        for folder in laptop desktop; do holdfast sync cluster/run/$folder --once --quiet; done
        diff -r -x .holdfast cluster/run/{laptop,desktop}
        for folder in laptop desktop; do holdfast sync remove cluster/run/$folder; done
        wait
        cluster/down --wipe
    """)
    assert re.search(
        r"signed in as ada\n.*/s/hl_.*sent KILL to node 2.*\nidentical\n.*kill-nodes: passed"
        r".*/photos/2026/web-app\.png\?.*\nhello\n", output, re.S)
    assert not (checkout / "cluster/run").exists()


@pytest.mark.ci
def test_the_user_guide_downloads_what_it_uploads(follow, checkout):
    follow("ops/guide/users.md")
    run = checkout / "cluster/run"
    assert (run / "downloads/users.md").read_bytes() == (ROOT / "ops/guide/users.md").read_bytes()
    assert (run / "license.txt").read_bytes() == (ROOT / "LICENSE").read_bytes()
    assert b"legal/license.txt" in (run / "legal.zip").read_bytes()


@pytest.mark.long
def test_the_api_guide_resumes_an_upload_at_another_node(follow, checkout):
    output = follow("ops/guide/api.md")
    shown = re.findall(r'^\[".*\n', (ROOT / "ops/guide/api.md").read_text(), re.M)
    assert shown and all(line in output for line in shown)
    assert "copy.bin: OK" in output and "Sent chunk" not in output
    run = checkout / "cluster/run"
    assert (run / "video.bin.copy").read_bytes() == (run / "video.bin").read_bytes()


@pytest.mark.long
def test_the_operator_guide_rotates_the_master_key_and_replaces_nodes(follow):
    output = follow("ops/guide/operate.md")
    assert re.search("responded with status 200.*dropped master key.*new intermediate.*"
                     "removed node 5.*node 6 is ready.*removed node 2", output, re.S)


@pytest.mark.long
def test_the_recipes_work_with_each_s3_tool(follow):
    assert "Key-Pair-Id=K2JCJMDEHXQW5F" in follow("ops/guide/recipes.md")

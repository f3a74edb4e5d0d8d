"""`holdfast put`, `get`, `ls`, `cp`, `mv` and `rm` on a drive, after `holdfast login`."""

import os
import subprocess

import pytest

from support.cluster import PROGRAM

pytestmark = pytest.mark.short


@pytest.fixture
def holdfast(user, tmp_path):
    """Runs a command as `user`, and returns its output."""
    def run(*arguments, status=0):
        env = {"HOME": str(tmp_path), "PATH": os.environ["PATH"]}
        result = subprocess.run([PROGRAM, *arguments], env=env, capture_output=True, text=True, timeout=60)
        assert result.returncode == status, result
        return result.stdout

    (tmp_path / "password").write_text(user.password + "\n")
    run("login", user.url, "--username", user.name, "--password-file", tmp_path / "password")
    return run


def keys(listing):
    return [line.split()[-1] for line in listing.splitlines()]


def test_login_saves_a_private_session_that_opens_only_the_own_drive(cluster, user, holdfast, tmp_path):
    assert (tmp_path / ".config/holdfast/session").stat().st_mode & 0o77 == 0
    assert user.name in holdfast("ls", "/")
    assert holdfast("ls", f"/{cluster.add_user().name}", status=4) == ""


def test_a_folder_is_uploaded_listed_moved_downloaded_and_deleted(user, holdfast, tmp_path):
    drive, source = user.name, tmp_path / "source"
    (source / "sub").mkdir(parents=True)
    for name, size in (("small", 10), ("sub/large", 40 << 20), ("sub/empty", 0)):
        (source / name).write_bytes(os.urandom(size))
    holdfast("put", "--quiet", source, f"{drive}/a/deep")
    assert user.send("GET", f"files?path={drive}/a")["files"] == 3
    assert keys(holdfast("ls", f"{drive}/a/", "--recursive")) == [
        "deep/small", "deep/sub/empty", "deep/sub/large"]
    assert keys(holdfast("ls", drive)) == ["a/"]

    holdfast("cp", "--quiet", f"{drive}/a/deep/small", f"{drive}/a/copy")
    assert user.send("GET", f"content/{drive}/a/copy") == (source / "small").read_bytes()
    holdfast("mv", "--quiet", f"{drive}/a/deep/sub", f"{drive}/b/")
    holdfast("get", "--quiet", f"{drive}/b", tmp_path / "target")
    subprocess.run(["diff", "--brief", "--recursive", source / "sub", tmp_path / "target"], check=True)
    holdfast("rm", "--quiet", "--recursive", f"{drive}/b/")
    user.send("GET", f"files?path={drive}/b", status=404)


def test_mv_changes_only_the_case_of_a_folder_name(user, holdfast):
    drive = user.name
    for name in ("ONE", "two"):
        user.send("PUT", f"/{drive}/case/{name}", b"x")
    holdfast("mv", "--quiet", f"{drive}/case", f"{drive}/CASE")
    assert keys(holdfast("ls", f"{drive}/CASE/", "--recursive")) == ["ONE", "two"]
    assert keys(holdfast("ls")) == ["CASE/"]


def test_deleting_an_empty_bucket_does_not_warn_about_its_files(ada):
    ada.allow_buckets()
    ada.run("mkdir", "--bucket", bucket := f"{ada}-empty")
    assert "no files" not in ada.stderr(0, "rm", "-r", f"/{bucket}")

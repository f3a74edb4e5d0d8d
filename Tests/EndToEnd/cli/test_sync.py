"""`holdfast sync`, with real agents on real folders."""

import filecmp
import json
import os
import pty
import re
import select
import shlex
import shutil
import signal
import subprocess
import time

import pytest

from cli.shell import FAILED, NOT_FOUND, USAGE
from cli.sync_device import problems, remote_file, remote_paths, sync
from support.cluster import PROGRAM, wait_for
from support.flaky_network import FlakyNetwork

pytestmark = pytest.mark.ci

MIB = 1 << 20


def edit_on_both(earlier, later, names):
    """Gives each file conflicting edits, of which the later one reaches the server first."""
    earlier.save(dict.fromkeys(names, "first"))
    sync(earlier, later)
    earlier.save(dict.fromkeys(names, "earlier"))
    for name in names:
        os.utime(earlier / name, (time.time() - 60,) * 2)
    later.save(dict.fromkeys(names, "later"))
    sync(later, earlier, later)


# The command


@pytest.mark.short
def test_changes_travel_both_ways_while_agents_run(laptop, desktop):
    laptop.save({"notes/plan": "first", "old": "gone soon"})
    laptop.start()
    desktop.start().wait_for_files(laptop.files)
    plan = remote_file(laptop, "notes/plan")["id"]
    (desktop / "notes").rename(desktop / "papers")
    (desktop / "old").unlink()
    desktop.save({"papers/plan": "second"})
    laptop.put(f"{laptop.remote}/new", "from another program")
    for device in laptop, desktop:
        device.wait_for_files({"papers/plan": "second", "new": "from another program"})
    assert remote_file(laptop, "papers/plan")["id"] == plan

    laptop.wait_for_status(state="up-to-date", files=2, folders=1, problems=[], conflicts=[])
    assert re.search(r"up to date: 2 files, 26 B\n  verified equal since 20\d\d-", laptop.run("sync", "status"))
    assert laptop.run("sync", "list").split() == [str(laptop.folder), laptop.remote, "up-to-date"]
    assert "already syncing" in laptop.stderr(FAILED, "sync", "folder")
    laptop.agent.terminate()
    assert laptop.agent.wait(10) == 0
    assert re.search("not running\n  last verified equal 20", laptop.run("sync", "status"))
    desktop.kill()
    assert desktop.status["state"] == "not-running"


def test_a_paused_folder_is_left_alone_until_it_is_resumed(laptop):
    laptop.start().run("sync", "pause")
    laptop.save({"plan": "first"})
    assert "paused" in laptop.sync(status=FAILED)
    laptop.kill()
    laptop.start(state="paused")
    assert remote_paths(laptop) == set()
    laptop.run("sync", "resume")
    laptop.sync()
    assert remote_paths(laptop) == {"plan"}

    laptop.run("sync", "remove", "folder")
    assert laptop.agent.wait(10) == 0
    assert (os.listdir(laptop.folder), remote_paths(laptop), laptop.status) == (["plan"], {"plan"}, {})


def test_a_folder_has_its_own_session_for_files_only(ada, new_device):
    laptop = new_device(ada)
    laptop.login(ada.cluster.url())
    laptop.sync()
    assert "stays signed in" in laptop.stderr(0, "logout")
    laptop.save({"plan": "first"})
    laptop.run("sync", "folder", laptop.remote.split("/")[1], "--once")
    assert ada.run("cat", f"{laptop.remote}/plan") == "first"
    assert laptop.sync_session.parent.stat().st_mode & 0o077 == 0

    sessions = {session["label"]: session["id"] for session in ada.api.send("GET", "sessions")["sessions"]}
    assert sessions.keys() == {"command line", f"sync of {laptop.folder}"}
    for request in ("GET sessions", f"DELETE sessions/{sessions['command line']}", "POST me/file-sessions",
                    "POST access-keys", "PUT me/password", "GET cluster"):
        laptop.sync_api.send(*request.split(), status=403)
    # A session that has a scope is used as it is.
    ada.run("sync", "copy", laptop.remote, "--once", HOLDFAST_TOKEN=laptop.sync_api.token)
    laptop.run("sync", "remove", "folder")
    assert len(ada.api.send("GET", "sessions")["sessions"]) == 1


def test_a_folders_session_reaches_only_what_it_syncs(ada, new_device):
    def scope():
        [own] = [item for item in ada.api.send("GET", "sessions")["sessions"] if item["label"].startswith("sync")]
        return own["scope"]

    laptop = new_device(ada)
    ada.put(f"{ada}/private", "secret")
    laptop.sync()
    folder, private = (ada.api.send("GET", f"files?path={path}")["id"] for path in (laptop.remote, f"{ada}/private"))
    assert scope() == {"role": "editor", "folder": folder}
    laptop.sync_api.send("GET", f"files/{private}", status=404)
    laptop.sync_api.send("POST", f"files/{folder}/links", {}, status=403)
    assert "web app" in laptop.attempt("trash", "empty", "--yes", HOLDFAST_TOKEN=laptop.sync_api.token).stderr

    # The session follows a renamed folder, also when it is replaced.
    ada.api.send("PATCH", f"files/{folder}", {"name": "renamed"})
    for setting, reach in ("on", None), ("off", folder):
        laptop.run("sync", "set", "--shares", setting)
        assert (scope()["role"], scope().get("folder")) == ("editor", reach)
        laptop.save({setting: setting})
        laptop.sync()
        assert ada.run("cat", f"{ada}/renamed/{setting}") == setting


def test_a_session_of_an_earlier_release_works_until_a_login_narrows_it(ada, new_device):
    laptop = new_device(ada)
    laptop.sync()
    token = ada.api.send("POST", "me/file-sessions", {"label": "earlier"}, status=201)["token"]
    laptop.sync_session.write_text(json.dumps({"user": ada.name, "token": token}))
    for name in "before", "after":
        laptop.save({name: name})
        laptop.sync()
        assert ada.run("cat", f"{laptop.remote}/{name}") == name
        laptop.login(ada.cluster.url())
    assert "earlier" not in [item["label"] for item in ada.api.send("GET", "sessions")["sessions"]]
    folder = ada.api.send("GET", f"files?path={laptop.remote}")["id"]
    laptop.sync_api.send("POST", f"files/{folder}/links", {}, status=403)


def test_the_local_trash_is_private_and_can_be_listed_restored_and_emptied(laptop):
    laptop.save({"notes/thesis": "years", "plan": "first", "junk": ""})
    os.utime(laptop / "notes/thesis", (1e9, 1e9))
    laptop.sync()
    laptop.run("rm", "-r", f"{laptop.remote}/notes", f"{laptop.remote}/junk")
    laptop.put(f"{laptop.remote}/plan", "second")
    laptop.sync()
    assert (laptop / ".holdfast").stat().st_mode & 0o077 == 0
    assert "trash stays" in laptop.stderr(0, "sync", "remove", "folder")
    laptop.start()
    ids = {os.path.relpath(line["path"], laptop.folder): line["id"] for line in laptop.json("sync", "trash")}
    assert ids.keys() == {"notes/thesis", "plan", "junk"}
    for word in "folder/notes", ids["plan"]:
        laptop.run("sync", "trash", "restore", word)
        laptop.stderr(NOT_FOUND, "sync", "trash", "restore", word)
    laptop.sync()
    assert laptop.files == {"notes/thesis": "years", "plan": "second", f"plan (restored {ids['plan']})": "first"}
    assert remote_paths(laptop) == laptop.files.keys()
    laptop.stderr(USAGE, "sync", "trash", "empty")
    assert "junk" in laptop.run("sync", "trash", "list", "folder")
    laptop.run("sync", "trash", "empty", "--yes")
    assert "empty" in laptop.stderr(0, "sync", "trash")


def test_renaming_its_folder_elsewhere_does_not_upload_an_ignored_file(laptop):
    laptop.save({".holdfastignore": "config/secrets.env\n", "config/secrets.env": "mine"})
    laptop.start().run("mv", f"{laptop.remote}/config", f"{laptop.remote}/open")
    assert "sync confirm" in laptop.sync(status=FAILED)
    laptop.kill()
    shutil.rmtree(laptop / ".holdfast/state")
    assert "sync confirm" in laptop.sync(status=FAILED)
    assert remote_paths(laptop) == {".holdfastignore"}
    assert "keep it private" in laptop.sync(status=FAILED)
    assert "name the ID" in laptop.stderr(USAGE, "sync", "confirm", laptop.folder)
    laptop.start(state="incomplete").run("sync", "confirm", "--upload", "folder/open/secrets.env")
    assert "open/secrets.env" in remote_paths(laptop)


def test_mistaken_arguments_change_nothing(laptop):
    laptop.stderr(NOT_FOUND, "sync", "folder", "/no-such-drive")
    laptop.stderr(FAILED, "sync", "folder", "/no-such-drive", "--once")
    assert "did you mean 'status'" in laptop.stderr(USAGE, "sync", "staus")
    assert "session" in laptop.stderr(USAGE, "sync", ".", laptop.remote)
    assert "not a folder" in laptop.stderr(USAGE, "sync", laptop.write("file", ""), laptop.remote)
    assert (os.listdir(laptop.folder), laptop.status) == ([], {})
    assert f"created {laptop.remote}" in laptop.sync()
    assert "sync remove" in laptop.stderr(USAGE, "sync", "folder", f"{laptop}/other")
    assert "overlaps" in laptop.stderr(USAGE, "sync", "folder/inner", f"{laptop}/other")
    for arguments in ["set", "--exclude", "../x"], ["set", "--upload-limit", "fast"], ["pause", "--once"]:
        laptop.stderr(USAGE, "sync", *arguments)
    assert "another server" in laptop.stderr(FAILED, "sync", "folder", "--edges", "http://127.0.0.1:1")


def test_the_later_edit_keeps_the_name_and_resolve_keeps_either(laptop, desktop):
    edit_on_both(laptop, desktop, ["a.txt", "b.txt"])
    copies = sorted(desktop.status["conflicts"])
    pattern = rf"(.) \(conflict, {laptop}( on|, kept by) {desktop.status['device']}, [-\d]+ \d+\)\.txt"
    assert [re.fullmatch(pattern, copy)[1] for copy in copies] == ["a", "b"]
    assert laptop.files == desktop.files == {"a.txt": "later", "b.txt": "later"} | dict.fromkeys(copies, "earlier")

    original = remote_file(laptop, "a.txt")["id"]
    desktop.run("sync", "resolve", "folder/a.txt", "--keep", "copy")
    desktop.run("sync", "resolve", "folder", "--keep", "current")
    sync(desktop, laptop)
    assert (laptop.files, laptop.status["conflicts"]) == ({"a.txt": "earlier", "b.txt": "later"}, [])
    assert remote_file(laptop, "a.txt")["id"] == original


def test_install_writes_a_service_that_systemd_accepts(ada):
    # No systemd runs here, so a script records the calls.
    ada.write("systemctl", '#!/bin/sh\necho "$@" >>"$HOME/calls"\n').chmod(0o755)
    ada.env["PATH"] = f"{ada.home}:{ada.env['PATH']}"
    folder = ada.home / 'my "100%" $HOME'
    ada.run("sync", "install", folder, f"{ada}/work")
    [unit] = (ada.home / ".config/systemd/user").iterdir()
    assert f"--user enable --now {unit.name}\n" in (ada.home / "calls").read_text()
    check = subprocess.run(["systemd-analyze", "verify", unit], capture_output=True, text=True, timeout=60)
    assert (check.returncode, unit.name in check.stderr) == (0, False), check
    command = shlex.split(re.search("^ExecStart=(.*)", unit.read_text(), re.M)[1].replace("%%", "%"))
    assert command == [f":{PROGRAM}", "sync", str(folder)]
    ada.run(*command[1:], "--once")

    ada.run("sync", "remove", folder)
    assert f"--user disable --now {unit.name}\n" in (ada.home / "calls").read_text() and not unit.exists()


@pytest.mark.long
def test_status_reports_an_agent_that_does_not_respond(laptop):
    laptop.start().agent.send_signal(signal.SIGSTOP)
    assert "not responding" in laptop.status["error"]


@pytest.mark.long
def test_an_agent_without_enough_watches_says_so_and_scans(laptop):
    laptop.save({f"{number}/plan": "first" for number in range(5)})
    laptop.start(prefix=["unshare", "-r", "sh", "-ec", 'echo 2 >/proc/sys/user/max_inotify_watches; exec "$@"', "-"])
    assert "fs.inotify.max_user_watches" in laptop.run("sync", "status")
    laptop.save({f"{number}/new": "second" for number in range(5)})
    laptop.wait_for_status(files=10, seconds=60)


@pytest.mark.long
def test_an_agent_continues_after_the_user_signs_in_again(ada, new_device):
    laptop = new_device(ada)
    laptop.start().sync_api.send("DELETE", "sessions/current", status=204)
    ada.cluster.wait_at_every_edge("the session is revoked", lambda url: ada.attempt(
        "ls", "--edges", url, HOLDFAST_TOKEN=laptop.sync_api.token).returncode)
    assert "holdfast login" in laptop.sync(status=FAILED)
    laptop.save({"plan": "first"})
    assert "holdfast login" in laptop.wait_for_status(state="error")["error"]
    laptop.login(laptop.cluster.url())
    laptop.wait_for_status(state="up-to-date", files=1)


@pytest.mark.long
def test_an_agent_is_not_up_to_date_without_a_connection(laptop):
    with FlakyNetwork(laptop.cluster.url().removeprefix("http://")) as network:
        laptop.start("--edges", network.url)
        network.cut()
        laptop.wait_for_status(state="error", seconds=90)
        laptop.save({"plan": "offline"})
        network.restore()
        laptop.wait_for_status(state="up-to-date", files=1, seconds=90)


# Files


def test_saving_by_rename_keeps_the_id_the_versions_and_links(laptop):
    laptop.save({"plan": "first"})
    laptop.start()
    plan = remote_file(laptop, "plan")["id"]
    laptop.run("link", f"{laptop.remote}/plan")
    # Like most editors.
    laptop.save({"plan.new": "second"})
    (laptop / "plan.new").rename(laptop / "plan")
    laptop.sync()
    # Like Vim and Emacs.
    (laptop / "plan").rename(laptop / "plan.old")
    laptop.save({"plan": "third"})
    (laptop / "plan.old").unlink()
    laptop.sync()
    assert (remote_paths(laptop), remote_file(laptop, "plan")["id"]) == ({"plan"}, plan)
    assert len(laptop.json("versions", f"{laptop.remote}/plan")) == 3
    assert len(laptop.json("link", f"{laptop.remote}/plan", "--list")) == 1


def test_an_edit_that_keeps_the_size_and_the_time_is_noticed(laptop):
    for text in "one", "two", "six":
        laptop.save({"plan": text})
        os.utime(laptop / "plan", (1e9, 1e9))
        laptop.sync()
        assert laptop.run("cat", f"{laptop.remote}/plan") == text


def test_of_names_that_differ_in_case_or_spelling_one_is_reported(laptop, desktop):
    files = {"Readme": "upper", "readme": "lower", "caf\u00e9": "composed", "cafe\u0301": "decomposed"}
    laptop.save(files)
    assert laptop.sync(status=FAILED).count("not synced: ") == 2
    skipped = problems(laptop)
    assert list(skipped.values()) == ["name-collision"] * 2 and laptop.files == files
    for number, name in enumerate(skipped):
        (laptop / name).rename(laptop / f"other-{number}")
    sync(laptop, desktop)
    assert sorted(desktop.files.values()) == sorted(files.values())

    [name] = {"Readme", "readme"} - skipped.keys()
    (laptop / name).rename(laptop / "README")
    sync(laptop, desktop)
    assert desktop.files["README"] == files[name] and name not in desktop.files


def test_executable_bits_times_empty_folders_and_symbolic_links_are_synced(laptop, desktop):
    laptop.save({"run": "#!/bin/sh"})
    (laptop / "run").chmod(0o755)
    os.utime(laptop / "run", ns=(0, 1_234_567_890_123_456_789))
    (laptop / "empty").mkdir()
    (laptop / "outside").symlink_to("/etc")
    sync(laptop, desktop)
    status = (desktop / "run").stat()
    assert (status.st_mode & 0o100, status.st_mtime_ns) == (0o100, 1_234_567_890_123_456_789)
    assert (os.readlink(desktop / "outside"), os.listdir(desktop / "empty")) == ("/etc", [])
    (desktop / "run").chmod(0o644)
    sync(desktop, laptop)
    assert not (laptop / "run").stat().st_mode & 0o111


def test_ignored_files_are_neither_uploaded_nor_deleted(laptop):
    laptop.save({".holdfastignore": "*.o\n!keep.o\n/build/\n", "a.o": "", "keep.o": "", "build/a": "", "src/build/a": ""})
    laptop.sync()
    assert remote_paths(laptop) == {".holdfastignore", "keep.o", "src/build/a"}
    laptop.save({".holdfastignore": "src\n"})
    laptop.sync(status=FAILED)
    [question] = laptop.status["questions"]
    assert question["items"] == ["a.o", "build"]
    laptop.run("sync", "confirm", question["id"])
    assert remote_paths(laptop) == laptop.files.keys() == {".holdfastignore", "a.o", "keep.o", "build/a", "src/build/a"}


def test_another_device_cant_upload_or_replace_an_ignored_file(laptop, desktop):
    laptop.save({".holdfastignore": "secret\n", "secret": "mine"})
    sync(laptop, desktop)
    desktop.save({"secret (conflict, bob, 2026-12-26 1402)": "forged"})
    sync(desktop, laptop)
    assert "ignored" in laptop.stderr(FAILED, "sync", "resolve", laptop.folder, "--keep", "copy")
    assert (laptop / "secret").read_text() == "mine"

    for change in (lambda: desktop.save({".holdfastignore": ""}), (desktop / ".holdfastignore").unlink):
        change()
        desktop.sync()
        assert "sync confirm" in laptop.sync(status=FAILED)
        assert "secret" not in remote_paths(laptop)
    laptop.run("sync", "confirm", "--upload", laptop.folder)
    assert "secret" in remote_paths(laptop)


def test_an_excluded_folder_stays_only_on_the_server(laptop, desktop):
    files = {"plan": "first", "videos/a": "large"}
    laptop.save(files)
    laptop.sync()
    desktop.start("--exclude", "videos")
    assert desktop.files == {"plan": "first"}
    desktop.run("sync", "set", "--include", "videos")
    desktop.wait_for_files(files)

    laptop.save({"videos/b": "not yet uploaded"})
    laptop.sync("--exclude", "videos")
    assert not (laptop / "videos").exists()
    desktop.wait_for_files(files | {"videos/b": "not yet uploaded"})


def test_one_subfolder_of_an_excluded_folder_is_synced(laptop, desktop):
    laptop.save({"videos/a": "1", "videos/2025/b": "2", "videos/2026/c": "3"})
    laptop.sync()
    desktop.start("--exclude", "videos", "--include", "videos/2026")
    assert desktop.files == {"videos/2026/c": "3"}
    assert "included: videos/2026" in desktop.run("sync", "status")

    laptop.save({"videos/2027/d": "4", "videos/2026/e": "5"})
    desktop.save({"videos/2026/f": "6"})
    sync(laptop, desktop)
    assert set(desktop.files) == {"videos/2026/c", "videos/2026/e", "videos/2026/f"}
    desktop.sync("--exclude", "videos/2026")
    assert not (desktop / "videos").exists() and len(remote_paths(desktop)) == 6


def test_a_limit_slows_an_upload_whose_progress_a_terminal_shows(laptop):
    terminal, stderr = pty.openpty()
    laptop.start("--upload-limit", "1M", stderr=stderr)
    start, output = time.monotonic(), b""
    (laptop / "video").write_bytes(os.urandom(2 * MIB))
    while b"up to date: 1 file" not in output:
        assert select.select([terminal], [], [], 20)[0], output
        output += os.read(terminal, 4096)
    assert time.monotonic() - start > 1.5
    assert re.search(rb"syncing: 1 change left, [\d.]+ .?B of 2.1 MB.*\r\x1b\[Kuploaded video\r\n", output), output


@pytest.mark.long
def test_limited_transfers_resume_after_a_kill(laptop, desktop):
    (laptop / "video").write_bytes(os.urandom(48 * MIB))
    for device, option in (laptop, "--upload-limit"), (desktop, "--download-limit"):
        start = time.monotonic()
        device.start(option, "8M", state="syncing")
        wait_for("most has been transferred", lambda: any(
            transfer["doneBytes"] > 36 * MIB for transfer in device.status["transfers"]))
        device.kill()
        assert time.monotonic() - start > 3
        start = time.monotonic()
        device.sync()
        assert time.monotonic() - start < 5.5, "it has started over"
    assert filecmp.cmp(laptop / "video", desktop / "video", shallow=False)

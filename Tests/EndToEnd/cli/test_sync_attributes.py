"""Modes, groups, ACLs, extended attributes and times of the files that `sync` and `get` write."""

import contextlib
import os
import shutil
import subprocess

import pytest

from cli.sync_device import remote_file, sync
from support.cluster import PROGRAM, wait_for

# Small and large files are downloaded in different ways.
FILES = {"small": "1", "large": "1" * 300_000}
EDITED = {name: text + "2" for name, text in FILES.items()}
# Without capabilities, root is an ordinary user.
UNPRIVILEGED = ["setpriv", "--bounding-set=-all", "--inh-caps=-all"] if os.getuid() == 0 else []


@contextlib.contextmanager
def umask(mask):
    old = os.umask(mask)
    try:
        yield
    finally:
        os.umask(old)


@pytest.fixture(autouse=True)
def default_umask():
    with umask(0o022):
        yield


def mode(path):
    return path.stat().st_mode & 0o7777


def permissions(path):
    attributes = {name: os.getxattr(path, name) for name in os.listxattr(path)}
    return path.stat().st_uid, path.stat().st_gid, mode(path), attributes


def set_acl(path, entries):
    subprocess.run(["setfacl", "--modify", entries, path], check=True)


def download(device, command, prefix=UNPRIVILEGED):
    arguments = {"sync": ["folder", device.remote, "--once"], "get": [f"{device.remote}/.", "folder"]}[command]
    subprocess.run([*prefix, PROGRAM, command, *arguments], env=device.env, cwd=device.home, check=True, timeout=120)


def upload(device, files):
    device.save(files)
    device.sync()


@pytest.mark.parametrize("command", ["sync", "get"])
def test_an_update_keeps_mode_acl_and_extended_attributes(laptop, desktop, command):
    upload(laptop, FILES | {"plain": "1"})
    download(desktop, command)
    for name, bits in zip(FILES, [0o600, 0o444], strict=True):
        os.setxattr(desktop / name, "user.xdg.tags", b"red")
        (desktop / name).chmod(bits)
        set_acl(desktop / name, "user:4321:r")
    set_acl(desktop.folder, "default:user:1234:rw")
    before = {name: permissions(desktop / name) for name in desktop.files}
    upload(laptop, EDITED | {"plain": "22"})
    download(desktop, command)
    assert desktop.files == laptop.files
    assert {name: permissions(desktop / name) for name in before} == before


@pytest.mark.parametrize("command", ["sync", "get"])
def test_a_new_file_gets_what_its_folder_gives_unless_it_is_private(laptop, desktop, command):
    (desktop / "team").mkdir()
    set_acl(desktop / "team", "default:user:4321:rwx,default:other::-")
    desktop.save({"team/model": ""})
    with umask(0o077):
        laptop.save({f"team/private-{name}": text for name, text in FILES.items()})
    upload(laptop, {f"team/{name}": text for name, text in FILES.items()})
    download(desktop, command)
    for name in FILES:
        assert permissions(desktop / f"team/{name}") == permissions(desktop / "team/model")
        assert mode(desktop / f"team/private-{name}") == 0o600


def test_a_file_stays_private_until_its_mode_changes(laptop, desktop):
    upload(laptop, {"key": "1"})
    desktop.start()
    (laptop / "key").chmod(0o700)
    set_acl(laptop / "key", "user:4321:r")
    laptop.sync()
    laptop.api.send("PUT", f"content/{laptop.remote}/key", b"from the web app")
    sync(laptop, desktop)
    assert (mode(desktop / "key"), desktop.files["key"]) == (0o700, "from the web app")
    (laptop / "key").chmod(0o777)
    upload(laptop, {"key": "public"})
    desktop.sync()
    assert mode(desktop / "key") == 0o755


def test_a_strict_umask_is_not_sent_back_but_a_new_time_is(laptop, desktop):
    upload(laptop, {"plan": "1"})
    before = remote_file(laptop, "plan")
    with umask(0o077):
        desktop.sync()
        desktop.run("sync", "remove", "folder")
        desktop.start()
    assert (mode(desktop / "plan"), remote_file(laptop, "plan")) == (0o600, before)
    laptop.start()
    os.utime(desktop / "plan", ns=(0, 1_234_567_891))
    wait_for("the time arrives", lambda: (laptop / "plan").stat().st_mtime_ns == 1_234_567_891)
    assert (mode(laptop / "plan"), remote_file(laptop, "plan")["version_id"]) == (0o644, before["version_id"])


def test_a_copy_of_the_folder_gets_back_the_times_and_flags_that_it_has_lost(laptop):
    laptop.save({"key": "1"})
    (laptop / "key").chmod(0o700)
    laptop.sync()
    before = remote_file(laptop, "key"), (laptop / "key").stat().st_mtime_ns, 0o700
    shutil.copytree(laptop.folder.rename(laptop.home / "old"), laptop.folder, copy_function=shutil.copyfile)
    laptop.sync()
    assert (remote_file(laptop, "key"), (laptop / "key").stat().st_mtime_ns, mode(laptop / "key")) == before


@pytest.mark.long
@pytest.mark.parametrize("command", ["sync", "get"])
def test_groups_are_inherited_and_kept_or_else_lose_their_access(laptop, desktop, command):
    (desktop / "www").mkdir()
    os.chown(desktop / "www", -1, 33)
    (desktop / "www").chmod(0o2775)
    names = ["www/page", "member", "stranger"]
    upload(laptop, dict.fromkeys(names, "1"))
    download(desktop, command)
    for name, group in ("member", 4321), ("stranger", 1234):
        os.chown(desktop / name, -1, group)
        (desktop / name).chmod(0o660)
    upload(laptop, dict.fromkeys(names, "22"))
    download(desktop, command, [*UNPRIVILEGED, "--groups=4321"])
    assert [permissions(desktop / name)[1:3] for name in names] == [(33, 0o644), (4321, 0o660), (0, 0o600)]


@pytest.mark.long
def test_root_keeps_the_owner_but_no_privileges(laptop, desktop):
    upload(laptop, {"run": "1"})
    desktop.sync()
    os.chown(desktop / "run", 4321, 1234)
    (desktop / "run").chmod(0o6754)
    os.setxattr(desktop / "run", "security.capability", bytes.fromhex("0100000200200000") + bytes(12))
    upload(laptop, {"run": "22"})
    desktop.sync()
    assert permissions(desktop / "run") == (4321, 1234, 0o754, {})


@pytest.mark.parametrize("has_state", [True, False])
def test_a_copy_under_a_strict_umask_makes_only_unknown_folders_private_elsewhere(laptop, desktop, has_state):
    upload(laptop, {"docs/plan": "1"})
    if not has_state:
        laptop.run("sync", "remove", "folder")
        shutil.rmtree(laptop / ".holdfast", ignore_errors=True)
    subprocess.run(["cp", "-r", laptop.folder.rename(laptop.home / "old"), laptop.folder], umask=0o077, check=True)
    sync(laptop, laptop, desktop)
    # Without its state, sync can't distinguish the copy from a folder that the user has made private.
    assert mode(desktop / "docs") == (0o755 if has_state else 0o700)
    assert [mode(desktop / "docs/plan"), mode(laptop / "docs/plan")] == [0o644, 0o600]


def test_a_device_with_a_strict_umask_makes_no_folder_private_when_it_loses_its_state(laptop, desktop):
    upload(laptop, {"docs/plan": "1"})
    with umask(0o077):
        desktop.sync()
        desktop.run("sync", "remove", "folder")
        shutil.rmtree(desktop / ".holdfast", ignore_errors=True)
        desktop.sync()
    laptop.sync()
    assert (mode(desktop / "docs"), mode(laptop / "docs")) == (0o700, 0o755)


def test_a_private_folder_is_private_on_other_devices_until_its_mode_changes(laptop, desktop):
    (laptop / "keys").mkdir(0o700)
    upload(laptop, {"keys/a": "1", "team/a": "2"})
    desktop.sync()
    assert (mode(desktop / "keys"), mode(desktop / "team")) == (0o700, 0o755)
    (laptop / "team").chmod(0o2755)
    (desktop / "team").chmod(0o700)
    (desktop / "keys").chmod(0o755)
    sync(desktop, laptop)
    assert (mode(laptop / "keys"), mode(laptop / "team")) == (0o755, 0o2700)


def test_a_private_folder_that_is_merged_with_the_servers_becomes_private_elsewhere(laptop, desktop):
    upload(desktop, {"keys/a": "1"})
    (laptop / "keys").mkdir(0o700)
    upload(laptop, {"keys/b": "2"})
    desktop.sync()
    assert (mode(laptop / "keys"), mode(desktop / "keys")) == (0o700, 0o700)


def test_replacing_a_private_folder_does_not_open_it_on_other_devices(laptop, desktop):
    (laptop / "keys").mkdir(0o700)
    sync(laptop, desktop)
    laptop.save({"keys/secret": "1"})
    (desktop / "keys").rename(desktop.home / "old")
    (desktop / "keys").mkdir()
    sync(desktop, laptop)
    assert (mode(laptop / "keys"), mode(desktop / "keys")) == (0o700, 0o700)


def test_get_names_the_files_that_it_may_not_create(laptop, desktop, capfd):
    upload(laptop, FILES)
    desktop.folder.chmod(0o555)
    with pytest.raises(subprocess.CalledProcessError):
        download(desktop, "get")
    assert {f"error: folder/{name}: permission denied" for name in FILES} <= set(capfd.readouterr().err.splitlines())


def test_an_unreadable_folder_is_listed_once_and_is_synced_when_it_becomes_readable(laptop, desktop):
    upload(laptop, {"old/a": "1", "moved": "4"})
    laptop.run("mv", f"{laptop.remote}/moved", f"{laptop.remote}/old")
    upload(desktop, {"old/b": "2"})
    laptop.save({"new/c": "3"})
    for name in "new", "old":
        (laptop / name).chmod(0)
    laptop.start(prefix=UNPRIVILEGED, state="incomplete")
    listed = sorted(problem["path"] for problem in laptop.status["problems"])
    desktop.sync()
    assert (listed, (desktop / "new").exists(), mode(desktop / "old")) == (["new", "old"], False, 0o755)
    for name in "new", "old":
        (laptop / name).chmod(0o755)
    laptop.wait_for_status(state="up-to-date")
    desktop.sync()
    assert laptop.files == desktop.files == {"old/a": "1", "old/b": "2", "old/moved": "4", "new/c": "3"}

"""Setting up and upgrading `holdfast sync` on a desktop, and its renames on a file system such as NFS."""

import json
import os
import re
import socket
import stat
import subprocess
import threading

import pytest

from support.cluster import PROGRAM


@pytest.mark.parametrize("called", ["holdfast", "bin/holdfast", "./bin/../bin/holdfast"])
def test_a_service_runs_the_program_through_the_link_by_which_it_was_called(ada, called):
    (ada.home / "bin").mkdir()
    (ada.home / "bin/holdfast").symlink_to(PROGRAM)
    ada.write("bin/systemctl", '#!/bin/sh\necho "$@" >>"$HOME/calls"\n').chmod(0o755)
    ada.env["PATH"] = f"{ada.home}/bin:{ada.env['PATH']}"
    ada.run("sync", "install", "folder", "work")
    [unit] = (ada.home / ".config/systemd/user").iterdir()
    unit.write_text(unit.read_text().replace(PROGRAM, "/opt/holdfast-0.3.0/bin/holdfast"))
    (ada.home / "calls").unlink()

    subprocess.run([called, "sync", "install", "folder"], env=ada.env, cwd=ada.home, check=True, timeout=60)
    assert re.search('^ExecStart=":(.*?)"', unit.read_text(), re.M)[1] == f"{ada.home}/bin/holdfast"
    assert f"try-restart {unit.name}" in (ada.home / "calls").read_text()


# What the process of release 0.3.0 answers.
OLD_REPORT = {
    "folder": "/folder", "remote": "ada/work", "device": "pc", "state": "up-to-date", "files": 0, "folders": 0,
    "sizeBytes": 0, "pendingItems": 0, "pendingBytes": 0, "transferredBytes": 0, "transfers": [], "problems": [],
    "problemCount": 0, "conflicts": [], "conflictCount": 0, "heldDeletions": 0, "heldPaths": [], "notices": [],
    "ignoredCount": 0, "recent": [], "isWatching": True}


def test_the_status_names_the_running_release_if_it_differs(laptop):
    assert laptop.start().status["release"] in laptop.run("--version")
    assert "release" not in laptop.run("sync", "status").replace(str(laptop.folder), "")
    laptop.kill()

    laptop.sync_session.with_name("socket").unlink()
    directory = os.open(laptop.sync_session.parent, os.O_RDONLY)
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(f"/proc/self/fd/{directory}/socket")  # Its path is too long for an address.
        os.close(directory)
        listener.listen()
        listener.settimeout(30)

        def answer():
            for _ in range(2):
                with listener.accept()[0] as stream:
                    while stream.recv(4096):
                        pass
                    stream.sendall(json.dumps(OLD_REPORT).encode())

        threading.Thread(target=answer, daemon=True).start()
        assert laptop.status["release"] == "0.3.0"
        assert "release 0.3.0 is running" in laptop.run("sync", "status")


def test_a_folder_that_sync_creates_is_private(ada, plan, notes):
    ada.prefix = ["sh", "-c", 'umask 022; exec "$@"', "-"]
    (ada.home / "existing").mkdir()
    (ada.home / "existing").chmod(0o755)
    for folder in "new/folder", "existing":
        ada.run("sync", folder, notes, "--once")
    modes = {"new": 0o755, "new/folder": 0o700, "new/folder/plan": 0o644, "existing": 0o755}
    assert {path: stat.S_IMODE((ada.home / path).stat().st_mode) for path in modes} == modes


# A file system without renameat2, on which another program saves a file at the worst moment, once:
# just before sync gives a file the name $BEFORE, or just after it has linked the file $AFTER.
RACE = r"""
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static void save(const char *variable, int folder, const char *name) {
    static int is_done;
    if (is_done || !getenv(variable) || strcmp(getenv(variable), name) != 0) return;
    is_done = 1;
    int file = openat(folder, "draft", O_WRONLY | O_CREAT, 0644);
    write(file, "saved", 5);
    close(file);
    syscall(SYS_renameat2, folder, "draft", folder, name, 0);
}

int renameat2(int source, const char *from, int target, const char *to, unsigned flags) {
    errno = EINVAL;
    return -1;
}

int renameat(int source, const char *from, int target, const char *to) {
    save("BEFORE", target, to);
    return syscall(SYS_renameat2, source, from, target, to, 0);
}

int linkat(int source, const char *from, int target, const char *to, int flags) {
    save("BEFORE", target, to);
    int result = syscall(SYS_linkat, source, from, target, to, flags);
    if (result == 0) save("AFTER", source, from);
    return result;
}
"""


@pytest.mark.parametrize("moment", ["BEFORE", "AFTER"])
def test_without_renameat2_a_file_that_is_saved_during_a_rename_survives(laptop, desktop, moment):
    library = desktop.home / "race.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-w", "-o", library, desktop.write("race.c", RACE)], check=True)
    laptop.save({"old": "text"})
    laptop.sync()
    desktop.sync()
    (laptop / "old").rename(laptop / "new")
    laptop.sync()
    desktop.attempt("sync", "folder", "--once", LD_PRELOAD=str(library), **{moment: "new" if moment == "BEFORE" else "old"})
    for device in desktop, laptop:
        device.sync()
    assert sorted(desktop.files.values()) == ["saved", "text"] and laptop.files == desktop.files

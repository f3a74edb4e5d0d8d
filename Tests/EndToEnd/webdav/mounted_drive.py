"""A drive that davfs2 has mounted works like a disk. Needs the right to mount.

usage: mounted_drive.py HOLDFAST CLUSTER_DIRECTORY
"""

import contextlib
import os
import pathlib
import shutil
import subprocess
import tempfile

from files_client import edges, operate, sign_in, wait

QUOTA_BYTES = 1 << 30
NAME = f"mona-{os.getpid()}"
files = sign_in(NAME, operate("add", NAME, "--quota", str(QUOTA_BYTES)))


@contextlib.contextmanager
def mounted(edge):
    """The drive as a folder, with an empty cache. Unmounting waits until davfs2 has sent everything."""
    with tempfile.TemporaryDirectory() as home:
        home = pathlib.Path(home)
        # davfs2 runs as a user of its own.
        home.chmod(0o755)
        (home / "cache").mkdir()
        (home / "cache").chmod(0o770)
        shutil.chown(home / "cache", group="davfs2")
        (home / "drive").mkdir()
        # With its usual buffer of 16 KiB, davfs2 1.6 can't list folders on recent kernels.
        (home / "settings").write_text(f"buf_size 256\ndelay_upload 0\ncache_dir {home}/cache\n")
        subprocess.run(
            ["mount", "-t", "davfs", f"http://{edges[edge]}/dav/{NAME}/", home / "drive",
             "-o", f"conf={home}/settings,username={NAME}"],
            input=files.token + "\n", text=True, stdout=subprocess.DEVNULL, check=True, timeout=60)
        try:
            yield home / "drive"
        finally:
            subprocess.run(["umount", home / "drive"], stdout=subprocess.DEVNULL, check=True, timeout=60)


def is_locked(path):
    """Asks another edge than the one of the mount."""
    question = '<propfind xmlns="DAV:"><prop><lockdiscovery/></prop></propfind>'
    return b"activelock" in files.at(2).send("PROPFIND", f"/dav/{NAME}/{path}", question, status=207, Depth="0")


expected = {"done/ä ö/a +%&#.txt": b"one two", "done/large": os.urandom(20 << 20), "empty": b"", "letter": b"third"}

with mounted(edge=0) as drive:
    assert shutil.disk_usage(drive).free == QUOTA_BYTES, shutil.disk_usage(drive)
    (drive / "plans/ä ö").mkdir(parents=True)
    for part in (b"one", b" two"):
        with open(drive / "plans/ä ö/a +%&#.txt", "ab") as file:
            file.write(part)
    (drive / "plans/large").write_bytes(expected["done/large"])
    (drive / "empty").touch()
    shutil.copytree(drive / "plans", drive / "copy", copy_function=shutil.copyfile)
    (drive / "plans").rename(drive / "done")
    shutil.rmtree(drive / "copy")

    (drive / "letter").write_bytes(b"first")
    with open(drive / "letter", "wb") as file:
        wait("an open file is locked", lambda: is_locked("letter"))
        file.write(b"second")
    wait("a closed file is free", lambda: not is_locked("letter"))
    assert files.send("GET", f"content/{NAME}/letter") == b"second"
    # Editors save by renaming a new file over the old one.
    (drive / "letter~").write_bytes(b"third")
    (drive / "letter~").rename(drive / "letter")

with mounted(edge=1) as drive:
    found = {str(path.relative_to(drive)): path.read_bytes() for path in drive.rglob("*") if path.is_file()}
    assert found == expected, {path: len(content) for path, content in found.items()}

print("a mounted drive works like a disk")

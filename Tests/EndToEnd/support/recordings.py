"""Packs and opens the recordings in `Tests/Formats/stored`."""

import contextlib
import json
import subprocess
import time

from support.clock import shifted_clock
from support.cluster import PROGRAM, ROOT, wait_for

STORED = ROOT / "Tests/Formats/stored"


def program_release():
    return subprocess.check_output([PROGRAM, "--version"], text=True).split()[1]


def pack(archive, directory, expected):
    """Packs a directory whose nodes have stopped, with what a test should find in it."""
    (directory / "expected.json").write_text(json.dumps(expected | {"time": int(time.time())}, indent=1))
    subprocess.run(["tar", "--create", "--xz", "--sparse", "--exclude=log", "--exclude=LOG*", "--exclude=socket",
                    "--sort=name", "--file", archive, "--directory", directory, "."], check=True)


@contextlib.contextmanager
def unpacked(archive, directory):
    """Yields what `pack` was given. It is always an hour later, so nothing has expired."""
    subprocess.run(["tar", "--extract", "--no-same-owner", "--file", archive, "--directory", directory], check=True)
    expected = json.loads((directory / "expected.json").read_text())
    with shifted_clock(directory, expected["time"] + 3_600 - int(time.time())):
        yield expected


def confirm_upgrade(cluster):
    """It is refused until every node has reported its release."""
    command = [PROGRAM, "upgrade", "confirm", "--dir", cluster.directory]
    wait_for("the confirmation", lambda: subprocess.run(command, capture_output=True).returncode == 0, seconds=60)

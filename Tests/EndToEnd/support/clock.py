"""Another date for real processes."""

import contextlib
import subprocess

import pytest

from support.cluster import ROOT


@contextlib.contextmanager
def shifted_clock(directory, seconds):
    """Moves the wall clock of the processes that are started in the block."""
    library = directory / "shifted-clock.so"
    subprocess.run(["clang", "-shared", "-fPIC", f"-DOFFSET={seconds}", "-o", library,
                    ROOT / "Tests/EndToEnd/ops/shifted-clock.c"], check=True, timeout=60)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("LD_PRELOAD", str(library))
        yield

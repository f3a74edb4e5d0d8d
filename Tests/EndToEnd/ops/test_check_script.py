"""`ops/check`, in a repository whose stages are shell commands that the test supplies."""

import os
import re
import shutil
import signal
import subprocess
import sys

import pytest

from support.cluster import ROOT, wait_for

PATH = f"{os.path.dirname(sys.executable)}:{os.environ['PATH']}"
# Each job notes its name, and runs the variable of that name.
TABLE = r"""
def stages_of(tier, logs):
    def jobs(*names):
        return lambda: [Job(["sh", "-c", f'echo {name} >>ran; eval "${name}"; echo 2 passed'], name,
                            count_tests=counter(r"(\d+) passed", 2)) for name in names]
    lane = Lane(1)
    build = Stage("build", "", lane, [], jobs("build"), is_setup=True)
    stages = [build, Stage("first", "", lane, [build], jobs("a", "b")), Stage("second", "", lane, [build], jobs("c"))]
    return stages, stages
"""


class Repository:
    def __init__(self, root):
        self.root = root
        shutil.copytree(ROOT / "ops/stages", root / "ops/stages")
        shutil.copy(ROOT / "ops/check", root / "ops")
        with open(root / "ops/stages/table.py", "a") as table:
            table.write(TABLE)

    def start(self, *arguments, **commands):
        (self.root / "ran").write_text("")
        return subprocess.Popen([self.root / "ops/check", *arguments], env={"PATH": PATH, **commands},
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def check(self, *arguments, **commands):
        """Returns the exit status and the jobs that ran."""
        process = self.start(*arguments, **commands)
        self.output = process.communicate(timeout=60)[0]
        return process.returncode, " ".join((self.root / "ran").read_text().split())


@pytest.fixture
def repository(tmp_path):
    return Repository(tmp_path)


def test_a_stage_runs_alone_after_what_it_needs(repository):
    assert repository.check("second") == (0, "build c")
    assert re.search(r"\nsecond +passed +\d+ s +\d+ s +2\n", repository.output)
    assert repository.check("third") == (2, "")


@pytest.mark.parametrize("failure", ["exit 1", "kill -9 $$", "exit 0", "echo 1 passed; exit 0"])
def test_a_job_that_fails_or_omits_tests_fails_the_check_until_it_passes(repository, failure):
    assert repository.check(a=failure) == (1, "build a b c")
    assert repository.check("--continue", a=failure) == (1, "build a")
    assert repository.check("--continue") == (0, "build a")


def test_a_failed_build_runs_nothing_and_keeps_earlier_results(repository):
    repository.check("first")
    assert repository.check(build="exit 1") == (1, "build")
    assert repository.check("--continue") == (0, "build c")


def test_skipped_tests_are_shown_and_tried_again(repository):
    assert repository.check(a="echo 2 passed, 3 skipped; exit")[0] == 0 and "(3 skipped" in repository.output
    assert repository.check("--continue") == (0, "build a")


def test_results_count_only_for_their_tier_and_sources(repository):
    assert repository.check() == (0, "build a b c")
    assert repository.check("--long", "--continue", a="mv ops/check away", c="mv away ops/check") == (0, "build a b c")
    assert "files changed during the check" in repository.output
    assert repository.check("--long", "--continue") == (0, "build a b c")


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_an_interrupted_check_leaves_no_process_and_can_continue(repository, number):
    job = "trap 'echo 2 passed; exit 0' INT; setsid sleep 60 & echo $! >new; mv new pid; wait"
    process = repository.start("--long", b=job)
    wait_for("the job has started", (repository.root / "pid").exists)
    assert repository.check() == (1, "") and "another ops/check" in repository.output
    process.send_signal(number)
    assert "ops/check --long --continue" in process.communicate(timeout=60)[0] and process.returncode == 1
    assert not os.path.exists(f"/proc/{int((repository.root / 'pid').read_text())}")
    assert repository.check("--long", "--continue") == (0, "build b c")

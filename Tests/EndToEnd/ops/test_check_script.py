"""`ops/check`, in a repository whose stages are shell commands that the test supplies."""

import json
import os
import re
import shutil
import signal
import subprocess
import sys

import pytest

from support.cluster import ROOT, wait_for

pytestmark = pytest.mark.ci

PATH = f"{os.path.dirname(sys.executable)}:{os.environ['PATH']}"
# Each job notes its name, and runs the variable of that name.
TABLE = r"""
def stages_of(tier, logs):
    def jobs(*names):
        return lambda: [Job(["sh", "-c", f'echo {name} >>ran; eval "${name}"; echo 2 passed'], name,
                            count_tests=counter(r"(\d+) passed")) for name in names]
    lane = Lane(1)
    build = Stage("build", "", lane, [], jobs("build"), is_setup=True)
    stages = [build, Stage("first", "", lane, [build], jobs("a", "b")), Stage("second", "", lane, [build], jobs("c"))]
    return stages, stages
"""


class Repository:
    def __init__(self, root):
        self.root = root
        shutil.copytree(ROOT / "ops/stages", root / "ops/stages")
        for script in "check", "release":
            shutil.copy(ROOT / "ops" / script, root / "ops")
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

    def run(self, command):
        return subprocess.run(command, shell=True, cwd=self.root, env={"PATH": PATH}, text=True, timeout=60,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout


@pytest.fixture
def repository(tmp_path):
    return Repository(tmp_path)


def test_a_stage_runs_alone_after_what_it_needs(repository):
    assert repository.check("second") == (0, "build c")
    assert re.search(r"\nsecond +passed +\d+ s +\d+ s +2\n", repository.output)
    assert re.search(r"\n4 tests passed in 0:\d\d\.\n$", repository.output)
    assert repository.check("third") == (2, "")


@pytest.mark.parametrize("failure", ["exit 1", "kill -9 $$", "exit 0", "echo 2 passed, 3 skipped; exit 0", "echo '# skipped 1'"])
def test_a_job_that_fails_or_omits_tests_fails_the_check_until_it_passes(repository, failure):
    assert repository.check(a=failure) == (1, "build a b c")
    assert repository.check("--continue", a=failure) == (1, "build a")
    assert repository.check("--continue") == (0, "build a")


def test_a_failed_build_runs_nothing_and_keeps_earlier_results(repository):
    repository.check("first")
    assert repository.check(build="exit 1") == (1, "build")
    assert repository.check("--continue") == (0, "build c")


def test_the_ci_tier_continues_from_the_short_one(repository):
    repository.check()
    assert repository.check("--ci", "--continue") == (0, "build")
    assert repository.check("--full", "--continue") == (0, "build a b c")


COMMIT = "git add --all; git -c user.name=a -c user.email=a@example.com commit --quiet --allow-empty --message a"


@pytest.mark.parametrize("steps, is_allowed", [
    ("ops/check --full", True),
    ("ops/check --long", True),
    ("a=exit ops/check --full; ops/check --full --continue", True),
    ("ops/check; ops/check --ci", False),
    ("ops/check --full first second", False),
    ("ops/check --full; c=exit ops/check --full second", False),
    ("ops/check --full; a=exit b='kill -INT $PPID; sleep 9' ops/check --full", False),
    (f"ops/check --full; {COMMIT}", False),
    (f"ops/check --full; touch LICENSE; {COMMIT}; a=exit ops/check --full --continue", False),
    ("ops/check --full; touch README.md", False),
    ("touch README.md; ops/check --full; rm README.md", False),
    ("a='touch README.md' ops/check --full; rm README.md", False),
])
def test_a_release_needs_a_full_check_of_its_commit(repository, steps, is_allowed):
    repository.run(f"""printf '.build\\nran\\n' >.gitignore
                       printf '#!/bin/sh\\necho releasing; exit 1' | install -D /dev/stdin ops/setup/install-packages
                       git init; {COMMIT}; {steps}""")
    assert re.fullmatch("releasing\n" if is_allowed else "error: .*ops/check --full.*\n", repository.run("ops/release"))
    assert repository.run("ops/release --unchecked") == "releasing\n"


def write_events(path, reasons):
    """Writes the event stream of Swift tests in the suite `RoleTests`. One without a reason to be skipped passes."""
    with open(path, "w") as stream:
        for line, reason in enumerate(reasons):
            test = f"TidyTests.RoleTests/test()/Roles+Teams.swift:{line}:1"
            event = {"kind": "testEnded" if reason is None else "testSkipped", "testID": test,
                     "messages": [{"text": f'Test test() skipped: "{reason}"'}]}
            for record in {"kind": "function", "id": test}, event:
                print(json.dumps({"payload": record}), file=stream)


@pytest.mark.parametrize("tier, reasons, result", [
    ("short", [None, None], "2"),
    ("short", [None, "in the ci tier; run it"], "1"),
    ("full", [None, "in the long tier; run it"], "1"),
    ("short", [None, "in the short tier; run it"], "it skipped .*:1:1"),
    ("full", [None, "in the ci tier; run it"], "it skipped .*:1:1"),
    ("short", [None, "flaky"], "it skipped .*:1:1"),
    ("short", [None], "it ran 1 of 2 tests"),
])
def test_a_swift_job_may_omit_only_the_tests_of_later_tiers(repository, tier, reasons, result):
    write_events(repository.root / "ops/stages/events", reasons)
    code = f"import pathlib, swift_tests; print(swift_tests.count_passed(pathlib.Path('events'), '{tier}', 2))"
    assert re.search(f"{result}\n$", repository.run(f'cd ops/stages; python3 -c "{code}"'))


@pytest.mark.parametrize("reason, untested", [(None, "P3: C"), ("in the ci tier; run it", "TidyTests; P1: A; P3: C")])
def test_each_promise_and_target_needs_a_test_that_ran(repository, reason, untested):
    repository.run("""mkdir unit ops/reference; echo '{"a": 0}' >unit.json; echo '{"": 0}' >clients.json""")
    write_events(repository.root / "unit/deleted.events", [None])
    write_events(repository.root / "unit/a.events", [reason])
    (repository.root / "clients.xml").write_text('<testsuite><testcase classname="s3.test_attacks"/></testsuite>')
    (repository.root / "ops/reference/promises.md").write_text(
        "# Promises\n## P1: A\n*Tests:* `RoleTests`\n## P2: B\n*Tests:* `OtherTests`, `test_attacks.py`\n"
        "## P3: C\nSee `RoleTests`.\n*Tests:* `OtherTests`\n")
    assert f"has run for {untested}\n" in repository.run("python3 ops/stages/promises.py . unit clients")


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

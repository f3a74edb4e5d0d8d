"""Runs the jobs of stages side by side, measures them, and records their results."""

import collections.abc
import contextlib
import ctypes
import dataclasses
import json
import math
import os
import pathlib
import re
import signal
import subprocess
import time

from progress import Progress, step_in

STOP_SIGNALS = signal.SIGINT, signal.SIGQUIT, signal.SIGTERM, signal.SIGHUP
# How long interrupted jobs get to stop their clusters and unmount their disks.
GRACE_SECONDS = 20
PR_SET_CHILD_SUBREAPER = 36
# The summary of pytest, Node.js or holdfast-chaos after a skipped test.
SKIPPED = re.compile(r"^\d+ passed, \d+ skipped|^# skipped [1-9]|: skipped faults=", re.M)


class JobError(Exception):
    """A stage has no valid jobs, or a job's output shows a failure."""


@dataclasses.dataclass
class Job:
    """One process of a stage. `count_tests` reads its output after a success, and may raise `JobError`."""

    command: list
    name: str = ""
    variables: dict = dataclasses.field(default_factory=dict)
    count_tests: collections.abc.Callable[[str], int] = lambda _: 0
    # The job fails if the peak of its largest process is above this.
    max_memory_bytes: float = math.inf


@dataclasses.dataclass(eq=False)
class Lane:
    """A queue that runs up to `width` jobs at once."""

    width: int


@dataclasses.dataclass(eq=False)
class Stage:
    name: str
    summary: str
    lane: Lane
    # The stages that must pass first. `jobs` is called once they have.
    needs: list
    jobs: collections.abc.Callable[[], list[Job]]
    # It doesn't depend on the clock, so it gets only the processor time that others leave.
    is_background: bool = False
    # It creates what other stages use, so an earlier result never stands in for it.
    is_setup: bool = False
    # It may ask for a password on the terminal.
    is_interactive: bool = False


@dataclasses.dataclass
class Result:
    passed: bool
    # The digest of the files that were checked.
    sources: str
    started: float
    ended: float
    cpu_seconds: float
    # The peak of the job's largest process.
    memory_bytes: int
    test_count: int


class Runner:
    """Runs stages in their order, as far as their needs and lanes allow.

    Logs and results go to `directory`. With `resumes`, a job that has passed on the same `sources` isn't repeated.
    """

    def __init__(self, stages, directory, sources, resumes):
        self.stages, self.directory, self.sources = stages, directory, sources
        # "passed" or "FAILED", for each stage that has ended.
        self.outcomes = {}
        self.queues = {}
        self.running = {}
        self.begun = set()
        self.is_interrupted = False
        self.progress = Progress()
        # Browsers and nodes that outlive their parents are charged to the foreground job.
        self.orphan_cpu_seconds = 0
        self.results = {stage: {} for stage in stages}
        for stage in stages:
            if resumes and not stage.is_setup:
                self.load(stage)

    def run(self):
        """Returns whether every stage has passed. No process outlives the call."""
        # Orphans, such as the nodes of a killed test, become children of this process.
        ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
        for number in STOP_SIGNALS:
            if number != signal.SIGHUP or signal.getsignal(number) != signal.SIG_IGN:  # nohup
                signal.signal(number, lambda *_: setattr(self, "is_interrupted", True))
        try:
            while not self.is_interrupted:
                for stage in self.stages:
                    self.advance(stage)
                if not self.running:
                    break
                self.reap()
                # Redrawing the line would erase sudo's prompt.
                if self.running and not any(stage.is_interactive for stage, *_ in self.running.values()):
                    self.progress.update(self.describe)
        finally:
            self.progress.clear()
            self.stop()
        return all(self.outcomes.get(stage) == "passed" for stage in self.stages)

    @property
    def test_count(self):
        """The number of tests that have passed."""
        return sum(result.test_count for results in self.results.values() for result in results.values())

    def describe(self):
        """Returns one line about the tests so far, and about each stage that is running."""
        parts = []
        for stage, job in {stage: job for stage, job, *_ in self.running.values()}.items():
            done = len(self.results[stage])
            total = done + len(self.queues[stage]) + sum(other is stage for other, *_ in self.running.values())
            parts.append(f"{stage.name} {f'{done}/{total}' if total > 1 else step_in(self.log_of(stage, job))}".strip())
        return f"{len(self.outcomes)}/{len(self.stages)} stages, {self.test_count:,} tests passed; running {', '.join(parts)}"

    def advance(self, stage):
        if stage in self.outcomes or any(self.outcomes.get(need) != "passed" for need in stage.needs):
            return
        if stage not in self.queues:
            try:
                self.queues[stage] = [job for job in stage.jobs() if job.name not in self.results[stage]]
            except JobError as error:
                self.progress.say(f"error: {stage.name}: {error}")
                self.outcomes[stage] = "FAILED"
                return
        queue = self.queues[stage]
        while queue and sum(other.lane is stage.lane for other, *_ in self.running.values()) < stage.lane.width:
            self.start(stage, queue.pop(0))
        if not queue and all(other is not stage for other, *_ in self.running.values()):
            passed = all(result.passed for result in self.results[stage].values())
            self.outcomes[stage] = "passed" if passed else "FAILED"
            is_old = self.results[stage] and stage not in self.begun
            self.progress.say(f"== {stage.name} {self.outcomes[stage]}{' earlier' if is_old else ''}")

    def log_of(self, stage, job):
        return self.directory / (f"{stage.name}/{job.name}.log" if job.name else f"{stage.name}.log")

    def start(self, stage, job):
        if stage not in self.begun:
            self.begun.add(stage)
            self.save(stage)
            self.progress.say(f"== {stage.name}: {stage.summary}")
        log = self.log_of(stage, job)
        log.parent.mkdir(exist_ok=True)
        # If this process is killed, the job must not run beside its repetition.
        tied = ["setpriv", "--pdeathsig", "INT"]
        # Not `nice`, which SwiftPM undoes for its compilers.
        command = ["chrt", "--idle", "0", *job.command] if stage.is_background else job.command
        # In a group of its own, a job gets one SIGINT from `stop`. A second one would abort its cleanup.
        detached = {} if stage.is_interactive else {"stdin": subprocess.DEVNULL, "process_group": 0}
        process = subprocess.Popen(
            [*tied, "bash", "-c", 'exec "$@" >"$0" 2>&1', log, *command], env=os.environ | job.variables, **detached)
        self.running[process.pid] = stage, job, process, time.time()

    def reap(self):
        """Records the result of a job that has ended, or waits for a moment."""
        pid, status, usage = os.wait4(-1, os.WNOHANG)
        cpu_seconds = usage.ru_utime + usage.ru_stime if pid else 0
        if pid not in self.running:
            self.orphan_cpu_seconds += cpu_seconds
            return time.sleep(0.02)
        stage, job, process, started = self.running.pop(pid)
        process.returncode = code = os.waitstatus_to_exitcode(status)
        if self.is_interrupted:
            return
        if not stage.is_background:
            cpu_seconds += self.orphan_cpu_seconds
            self.orphan_cpu_seconds = 0
        output = self.log_of(stage, job).read_text(errors="replace")
        try:
            if code != 0:
                raise JobError(f"exit status {code}" if code > 0 else signal.Signals(-code).name)
            if SKIPPED.search(output):
                raise JobError("it skipped tests, as it does those that need root")
            if usage.ru_maxrss << 10 > job.max_memory_bytes:
                raise JobError(f"it took {usage.ru_maxrss >> 10} MiB")
            passed, count = True, job.count_tests(output)
        except JobError as error:
            passed, count = False, 0
            self.progress.say(excerpt(output))
            self.progress.say(f"error: {job.name or stage.name} failed ({error}); see {self.log_of(stage, job)}")
        self.results[stage][job.name] = Result(
            passed, self.sources, started, time.time(), cpu_seconds, usage.ru_maxrss << 10, count)
        self.save(stage)

    def stop(self):
        """Interrupts the running jobs, and then kills all that they and earlier jobs have left."""
        self.is_interrupted |= bool(self.running)
        for pid, (stage, *_) in self.running.items():
            (os.kill if stage.is_interactive else os.killpg)(pid, signal.SIGINT)
        deadline = time.monotonic() + GRACE_SECONDS
        while self.running and time.monotonic() < deadline:
            self.reap()
        deadline = time.monotonic() + GRACE_SECONDS
        while (pids := children()) and time.monotonic() < deadline:
            for pid in pids:
                with contextlib.suppress(OSError):
                    os.kill(pid, signal.SIGKILL)
                    os.waitpid(pid, os.WNOHANG)
            time.sleep(0.02)

    def load(self, stage):
        with contextlib.suppress(FileNotFoundError, ValueError, TypeError):
            stored = json.loads((self.directory / f"{stage.name}.json").read_text())
            passed = {name: result for name, row in stored.items() if (result := Result(**row)).passed}
            if all(result.sources == self.sources for result in passed.values()):
                self.results[stage] = passed
            else:
                print(f"note: {stage.name} runs again, because files have changed")

    def save(self, stage):
        draft = self.directory / f"{stage.name}.new"
        draft.write_text(json.dumps({name: vars(result) for name, result in self.results[stage].items()}))
        draft.rename(draft.with_suffix(".json"))


def children():
    """Returns the PIDs of this process's children."""
    pids = []
    for status in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if b"\nPPid:\t%d\n" % os.getpid() in (status / "status").read_bytes():
                pids.append(int(status.name))
    return pids


def excerpt(output):
    """Returns the failures in Swift Testing's output, or the end of any other."""
    lines = output.splitlines()
    near = sorted({index + after for index, line in enumerate(lines) if "✘" in line for after in range(4)})
    return "\n".join([lines[index] for index in near if index < len(lines)][:150] or lines[-150:])

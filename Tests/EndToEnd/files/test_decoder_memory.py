"""A decoder that has been taken over tries each way to exceed its memory, in each sandbox."""

import os
import pathlib
import re
import resource
import subprocess

import pytest

from support.cluster import PROGRAM

SOURCE = pathlib.Path(__file__).with_name("greedy-decoder.c")
WAYS = re.findall(r"WAY\((\w+)\),", SOURCE.read_text())
# Each job's number. The video's size leaves a hole between its two ends.
JOBS = {"image": 7, "pdf": 7, "video": 1 << 30, "office": 0}
LIMIT = 100 << 20


@pytest.fixture(scope="module")
def holds(tmp_path_factory):
    """Returns whether a decoder could keep `goal` bytes."""
    directory = tmp_path_factory.mktemp("greedy")
    subprocess.run(["clang", "-shared", "-fPIC", "-o", directory / "greedy.so", SOURCE], check=True, timeout=60)

    def holds(job, way, goal, prepare=None, **environment):
        with open(os.memfd_create("input"), "w+b", 0) as file, open(directory / "report", "w+") as report:
            file.write(b"content")
            environment |= {"LD_PRELOAD": str(directory / "greedy.so"), "MEMORY_BYTES": str(LIMIT), "WAY": way,
                            "GOAL": str(goal), "REPORT": str(report.fileno())}
            subprocess.run([PROGRAM, "thumbnail", job, str(JOBS[job])], stdin=file, cwd=directory,
                           capture_output=True, env=environment, pass_fds=[report.fileno()], timeout=60,
                           preexec_fn=prepare)
            words = (directory / "report").read_text().split()
        assert "started" in words
        return "held" in words
    return holds


@pytest.mark.parametrize("job", JOBS)
def test_a_decoder_can_use_its_memory(holds, job):
    assert holds(job, "private_mapping", LIMIT // 4)


@pytest.mark.parametrize("way", [
    pytest.param(way, marks=pytest.mark.ci) if way in ("shared_mapping", "made_read_only") else way for way in WAYS])
@pytest.mark.parametrize("job", JOBS)
def test_a_decoder_cannot_hold_twice_its_memory(holds, job, way):
    assert not holds(job, way, 2 * LIMIT)


@pytest.mark.parametrize("job", JOBS)
def test_a_decoder_cannot_hide_by_ending_its_first_thread(holds, job):
    assert not holds(job, "made_read_only", 2 * LIMIT, ORPHANED="1")


@pytest.mark.parametrize("job", JOBS)
def test_a_decoder_can_start_threads_whatever_limits_it_inherits(holds, job):
    def prepare():
        resource.setrlimit(resource.RLIMIT_STACK, (2 * LIMIT, 2 * LIMIT))
        resource.setrlimit(resource.RLIMIT_NOFILE, (200, 200))
    assert holds(job, "thread_with_default_stack", 1, prepare)

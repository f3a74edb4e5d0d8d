"""Divides the Swift tests among processes, and checks that each process has run all of its tests.

A test says which tier it belongs to by a trait (see Tier.swift), which no listing shows. So a job
selects tests by name, and its event stream then says which of them ran, and why the others didn't.
"""

import collections
import dataclasses
import functools
import json
import pathlib
import re
import subprocess

from runner import Job, JobError

TIERS = "plain", "short", "ci", "full", "long"
# The stage of each test target that isn't in `unit`. Those of `sockets` have real deadlines or time limits.
STAGES = {
    **dict.fromkeys(["ChaosKitTests", "HTTPSyntaxTests", "HTTPTransportTests", "IORuntimeTests", "PeerTransportTests"],
                    "sockets"),
    "ClusterTests": "processes", "SimulationTests": "simulations", "SyncAgentTests": "simulations",
    "ExplorationTests": "simulations", "EtcdComparisonTests": "etcd-raft",
}
# Killed simulated nodes leak their memory, so the suites of these targets are divided among processes.
LARGE_TARGETS = {
    "ACMETests", "BackupTests", "DriveAccessTests", "FileClientTests", "FilesAPITests", "GatewayTests",
    "IntegrationsTests", "MetaNodeTests", "SimulationTests", "SyncAgentTests", "WebUITests",
}
# The short tier skips the tests that leak most. So its suites share a process, up to this many tests, which
# saves most of a second for each. In later tiers, each suite has its own.
MAX_SHARED_TEST_COUNT = 80
# Plain `swift test` must fit a machine with 8 GB.
MAX_PLAIN_MEMORY_BYTES = 6 << 30


@dataclasses.dataclass
class Events:
    """What one process has reported. Tests are named by their IDs: Module.Suite/function()/File.swift:line:column."""

    passed: list
    # The tier that each skipped test belongs to, or None if it was skipped for another reason.
    skipped: dict

    @classmethod
    def read(cls, path):
        """Reads the event stream of a process that has succeeded (Swift Testing's ABI, version 0)."""
        records = [json.loads(line)["payload"] for line in path.read_bytes().splitlines()]
        functions = {record["id"] for record in records if record["kind"] == "function"}
        events = cls([], {})
        for record in records:
            if record.get("testID") not in functions:
                continue
            if record["kind"] == "testEnded":
                events.passed.append(record["testID"])
            elif record["kind"] in ("testSkipped", "testCancelled", "testCaseCancelled"):
                tier = re.search(r'skipped: "in the (\w+) tier;', " ".join(line["text"] for line in record["messages"]))
                events.skipped[record["testID"]] = tier and tier[1]
        return events


def count_passed(path, tier, expected):
    """Returns how many tests of a job passed. All the `expected` ones must have, unless they belong to a later tier."""
    events = Events.read(path)
    later = TIERS[TIERS.index(tier) + 1:]
    if wrongly := [test for test, own in events.skipped.items() if own not in later]:
        raise JobError(f"it skipped {wrongly[0]}")
    if len(events.passed) + len(events.skipped) != expected:
        raise JobError(f"it ran {len(events.passed)} of {expected - len(events.skipped)} tests")
    return len(events.passed)


def all_targets():
    return {"TidyTests", *(path.name for path in pathlib.Path("Tests").glob("*/*Tests"))}


def untested_targets(passed):
    """Returns the names of the targets that have none of these tests. The comparison with etcd is all long."""
    return sorted(all_targets() - {"EtcdComparisonTests", *(test.partition(".")[0] for test in passed)})


@functools.cache
def listing(kind):
    """Returns the command that runs Swift tests, and their number by target, or by suite in a large target."""
    # ops/test may replace the program during the check.
    program = pathlib.Path(".build", kind).resolve() / "checked.xctest"
    program.unlink(missing_ok=True)
    program.hardlink_to(program.with_name("holdfastPackageTests.xctest"))
    command = [program, "--testing-library", "swift-testing"]
    names = subprocess.run([*command, "--list-tests"], stdout=subprocess.PIPE, text=True).stdout
    tests = re.findall(r"^((\w+)\.[^/\n]+)", names, re.M)
    if missing := all_targets() - {target for _, target in tests}:
        raise JobError(f"{program} has no tests of {', '.join(sorted(missing))}")
    return command, collections.Counter(suite if target in LARGE_TARGETS else target for suite, target in tests)


def job(kind, logs, tier, name, pattern, count):
    events = logs / f"{name}.events"
    # Tests that only compute gain nothing from threads, because the lane has a job for each processor.
    serial = ["--no-parallel"] if stage_of(name) in ("unit", "simulations") else []
    options = ["--filter", pattern, "--event-stream-version", "0", "--event-stream-output-path", events]
    return Job([*listing(kind)[0], *serial, *options], name, {"HOLDFAST_TIER": tier},
               lambda _: count_passed(events, tier, count))


def stage_of(name):
    return STAGES.get(name.partition(".")[0], "unit")


def batches(kind, tier, stage):
    """Returns for each process of a stage its job's name, the targets or suites that it runs, and their number of tests."""
    counts, found = listing(kind)[1], []
    for name in sorted(name for name in counts if stage_of(name) == stage):
        last = found[-1] if found else []
        fits = sum(counts[other] for other in [*last, name]) <= MAX_SHARED_TEST_COUNT
        if tier == "short" and last and last[0].partition(".")[0] == name.partition(".")[0] and fits:
            last.append(name)
        else:
            found.append([name])
    named = [(f"{names[0]}-to-{names[-1].partition('.')[2]}" if names[1:] else names[0], names,
              sum(counts[name] for name in names)) for names in found]
    # The largest come first, so that no processor idles for long at the end.
    return sorted(named, key=lambda batch: -batch[2])


def jobs(kind, logs, tier, stage):
    """Returns the jobs of a stage, whose events go to the stage's folder in `logs`."""
    return [job(kind, logs / stage, tier, name, f"^({'|'.join(map(re.escape, names))})[./]", count)
            for name, names, count in batches(kind, tier, stage)]


def ci_jobs(kind, logs, stage):
    """Returns jobs for the tests that a stage of the short tier has left to continuous integration."""
    found = []
    for name, *_ in batches(kind, "short", stage):
        skipped = Events.read(logs / stage / f"{name}.events").skipped
        if places := [re.escape(test.rpartition("/")[2]) for test, tier in skipped.items() if tier == "ci"]:
            pattern = f"^{name.partition('.')[0]}[.].*/({'|'.join(places)})$"
            found.append(job(kind, logs / f"ci-{stage}", "ci", name, pattern, len(places)))
    return found


def plain_job(events):
    """Returns the job that runs `swift test` as a newcomer does, and checks what CONTRIBUTING.md says of it."""
    def count_tests(_):
        total = listing("debug")[1].total()
        count = count_passed(events, "plain", total)
        if count < 0.75 * total:
            raise JobError(f"it ran only {count} of {total} tests")
        # Clusters of real processes would miss their deadlines beside thousands of other tests.
        if untested := [name for name in untested_targets(Events.read(events).passed) if name != "ClusterTests"]:
            raise JobError(f"it ran no test of {', '.join(untested)}")
        return count
    command = ["swift", "test", "--event-stream-version", "0", "--event-stream-output-path", events]
    return Job(["env", "--unset=HOLDFAST_TIER", *command], count_tests=count_tests, max_memory_bytes=MAX_PLAIN_MEMORY_BYTES)

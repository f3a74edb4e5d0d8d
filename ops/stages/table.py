"""The stages of each tier. ops/design/builds.md has the reasons."""

import functools
import os
import pathlib
import re
import subprocess

import swift_tests
from runner import Job, JobError, Lane, Stage

# The client tests of each tier before `long`, as expressions of pytest's markers. The CI tier adds to the short one.
CLIENT_MARKERS = {"short": "short and not long", "ci": "ci and not short and not long", "full": "not long and not tour"}


def stages_of(tier, logs):
    """Returns all stages that can run in a tier, and those that run by default. Each comes after its needs."""
    kind = "debug" if tier in ("short", "ci") else "release"
    # The CI tier has the very same stages as the short one, so that it can continue from their results.
    base = "short" if tier == "ci" else tier
    # Stages with real clocks run one at a time. The others use the processors while those wait.
    clock, compiler = Lane(1), Lane(1)
    compute = Lane(int(subprocess.check_output("ops/setup/count-jobs")))
    stages = []

    def add(name, summary, lane, needs, jobs, **options):
        options.setdefault("is_background", lane is compute)
        stages.append(Stage(name, summary, lane, needs, jobs, **options))
        return stages[-1]

    def run(line, **options):
        name, *arguments = line.split()
        return lambda: [Job([product(kind, name) if name.startswith("holdfast-") else name, *arguments], **options)]

    def builds(name, summary, needs, arguments, **options):
        jobs = run(f"ops/setup/build {arguments}", count_tests=refuse_warnings)
        return add(name, summary, compiler, needs, jobs, is_setup=True, **options)

    def installs(name, needs, group):
        return add(name, "installs Debian packages", compiler, needs, run(f"ops/setup/install-packages {group}"),
                   is_setup=True, is_interactive=True)

    packages = installs("packages", [], {"short": "check", "full": "test", "long": "long"}[base])
    python = add("python", "installs Python packages", compute, [packages], run("ops/setup/python-environment"),
                 is_setup=True, is_background=False)
    program = builds("build", "builds the program", [packages], f"--{kind} holdfast holdfast-chaos holdfast-bench")
    tests = builds("build-tests", "builds the Swift tests and the tools", [program], f"--{kind} --all", is_background=True)
    add("lint", "Swift, Python, JavaScript, shell and C", compute, [python], run("ops/lint"))
    add("javascript", "the web app's logic", clock, [packages],
        run("node --test --test-reporter tap Tests/Web", count_tests=counter(r"^# pass (\d+)")))
    add("tour", "README's commands, with a chaos scenario", clock, [python, program], lambda: tour_jobs(kind, logs / "tour"))
    old = add("build-old", "builds the last release, unless HOLDFAST_OLD_PROGRAM names it", compiler, [packages],
              run("ops/setup/build-last-release"), is_setup=True, is_background=True)
    clients = add("clients", "real clients, browsers and the guides' commands", clock,
                  [python, program, old] if tier == "long" else [python, program],
                  lambda: client_jobs(kind, logs / "clients", base))
    # These are the longest single jobs, so they come first. One second means one round, with a tenth of the inputs.
    full = [
        add("fuzz", "mutated inputs for every parser", compute, [tests],
            run("holdfast-fuzz" if tier == "long" else "holdfast-fuzz --seconds 1")),
        add("fuzz-cost", "the time and memory of hostile requests", compute, [tests],
            run("holdfast-fuzz --cost --seconds 1200" if tier == "long" else "holdfast-fuzz --cost")),
        add("seeds", "nine random simulations", compute, [tests], run("holdfast-simulate --seed 4 --seeds 9")),
    ]
    swift = [
        add(name, summary, lane, [tests], functools.partial(swift_tests.jobs, kind, logs, base, name))
        for name, summary, lane in [
            ("sockets", "the runtime, on real sockets", clock), ("processes", "clusters of real processes", clock),
            ("simulations", "simulated clusters under faults", compute), ("unit", "all other Swift suites", compute)]]
    fuzz_log = add("fuzz-log", "mutated commands of the recorded log", compute, [tests], run(
        "holdfast-fuzz --target wire.Catalog.CatalogCommand --seconds 3 --samples Tests/Core/CatalogTests/Recordings/log.txt"))
    add("formats", "the recorded encodings", compute, [tests], run("holdfast-fuzz --formats Tests/Formats"))
    if base == "short":
        tested = [clients, *swift]
        add("promises", "checks that each promise and module has had a test", compute, tested,
            run(f"python3 -B ops/stages/promises.py {logs} {' '.join(stage.name for stage in tested)}"))
    chosen = {"short": [stage for stage in stages if stage not in (old, fuzz_log, *full)],
              "full": [stage for stage in stages if stage is not old], "long": stages}
    if tier == "ci":
        more = installs("ci-packages", [tests], "test")
        chosen["ci"] = [
            *chosen["short"], more, fuzz_log,
            add("ci-clients", "more real clients and browsers", clock, [python, program, more],
                lambda: client_jobs(kind, logs / "ci-clients", "ci")),
            *(add(f"ci-{stage.name}", f"the slower tests of {stage.name}", stage.lane, [stage],
                  functools.partial(swift_tests.ci_jobs, kind, logs, stage.name)) for stage in swift)]
    if base == "short":
        return stages, chosen[tier]

    debug = builds("build-debug", "builds the debug program and tests", [program], "--debug --all", is_background=True)
    add("tour-debug", "README's commands on the debug build", clock, [python, debug],
        lambda: tour_jobs("debug", logs / "tour-debug"))
    add("clients-debug", "the full tier's client tests on the debug build", clock, [python, debug],
        lambda: client_jobs("debug", logs / "clients-debug", "full"))
    add("swift-test", "plain swift test, in one process", clock, [debug],
        lambda: [swift_tests.plain_job(logs / "swift-test.events")])
    add("chunk-disks", "failing disks, as root", clock, [program], run("holdfast-chaos chunk-disks"))
    add("coding", "erasure coding under kills", clock, [program], run("holdfast-chaos erasure-coding"))
    add("kubernetes", "the Helm chart and its guide on real Kubernetes, as root", clock, [python, program],
        lambda: [pytest_job(kind, logs / "kubernetes", "-rP", "Tests/EndToEnd/kubernetes")])
    add("upgrade", "a rolling upgrade from the last release", clock, [program, old], lambda: upgrade_jobs(kind))
    llhttp = add("build-llhttp", "builds llhttp", compiler, [packages], run("ops/setup/build-llhttp"), is_setup=True)
    add("fuzz-framing", "our HTTP parser against llhttp", compute, [tests, llhttp],
        run("holdfast-fuzz --target llhttp --seconds 30"))
    etcd = add("build-etcd", "builds a driver for etcd's Raft", compiler, [packages], run("ops/setup/build-etcd-driver"),
               is_setup=True)
    add("etcd-raft", "our Raft against etcd's", compute, [tests, etcd],
        lambda: swift_tests.jobs(kind, logs, "long", "etcd-raft"))
    add("old-seeds", "every seed that has ever failed", compute, [tests], run("holdfast-simulate --list chaos/seeds"))
    foundings = ["--scenario founding-of-three --every-step", "--scenario founding --sample 4",
                 "--scenario lost-volumes --sample 2", "--scenario lost-data --sample 2",
                 "--fault empty-volumes --seeds 12"]
    add("founding", "faults while identical nodes form a cluster", compute, [tests],
        lambda: [Job([product(kind, "holdfast-simulate"), *line.split()], line.split()[1]) for line in foundings])
    add("bug-hunt", "bugs planted in the simulator", compute, [tests], run("holdfast-simulate --bug all"))
    add("planted-bugs", "bugs planted in the sync planner", compiler, [packages], run("ops/plant-bugs"), is_background=True)
    return stages, chosen[tier]


def product(kind, name):
    """Returns a program's path without the link to its directory, which each build replaces."""
    return os.path.realpath(f".build/{kind}/{name}")


def refuse_warnings(output):
    if "warning:" in output:
        raise JobError("the compiler warned")
    return 0


def counter(pattern):
    """Returns a function that reads the number of tests from a job's output."""
    def count_tests(output):
        if count := sum(map(int, re.findall(pattern, output, re.M))):
            return count
        raise JobError("it ran no test")
    return count_tests


def upgrade_jobs(kind):
    old = subprocess.check_output("ops/setup/build-last-release", text=True).strip()
    return [Job([product(kind, "holdfast-chaos"), "upgrade", old])]


def pytest_job(kind, log, *arguments, name=""):
    # Without cached bytecode, each start of aws-cli takes seconds.
    variables = {"HOLDFAST_PROGRAM": product(kind, "holdfast"), "PYTHONDONTWRITEBYTECODE": "",
                 "PYTHONPYCACHEPREFIX": os.path.abspath(".build/pycache")}
    command = [".build/python/bin/pytest", "-q", "--tb=short", "--durations=10", f"--junit-xml={log / name}.xml"]
    return Job([*command, *arguments], name, variables, counter(r"^(\d+) passed"))


def tour_jobs(kind, log):
    return [pytest_job(kind, log, "-m", "tour", "Tests/EndToEnd/cli/test_readme.py")]


def client_jobs(kind, log, tier):
    if tier != "long":
        return [pytest_job(kind, log, "-n3", "--dist=worksteal", "-m", CLIENT_MARKERS[tier], "Tests/EndToEnd")]
    # A job for each folder, so that an interruption loses less.
    folders = sorted({path.parts[2] for path in pathlib.Path("Tests/EndToEnd").rglob("test_*.py")} - {"kubernetes"})
    return [pytest_job(kind, log, "-n2", "-m", "not tour", f"Tests/EndToEnd/{name}", name=name) for name in folders]

"""The stages of each tier. ops/design/builds.md has the reasons."""

import collections
import functools
import os
import pathlib
import re
import subprocess

from runner import Job, JobError, Lane, Stage

PRODUCTS = {"quick": ".build/quick/release", "full": ".build/release"}
# The stage of each test target that isn't in `unit`. Those of `sockets` have real deadlines or time limits.
SWIFT_STAGES = {
    **dict.fromkeys(["HTTPSyntaxTests", "HTTPTransportTests", "IORuntimeTests", "PeerTransportTests"], "sockets"),
    "ClusterTests": "processes", "SimulationTests": "simulations", "WorkloadsTests": "simulations",
    "ExplorationTests": "simulations", "EtcdComparisonTests": "etcd-raft",
}
# Killed simulated nodes leak their memory, so each suite of these targets gets a process of its own.
LARGE_TARGETS = "FilesAPITests", "SimulationTests", "WorkloadsTests"
QUICK_TARGETS = sorted(
    {path.name for layer in ("Base", "Core", "Runtime") for path in pathlib.Path("Tests", layer).glob("*Tests")}
    - {"CatalogTests", "SyncPlanTests", *SWIFT_STAGES}) + ["TidyTests"]


def stages_of(tier, logs):
    """Returns all stages that can run in a tier, and those that run by default. Each comes after its needs."""
    kind = "quick" if tier == "quick" else "full"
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
        return add(name, summary, compiler, needs, jobs, is_setup=True, shows_output=True, **options)

    packages = add("packages", "installs Debian packages", compiler, [],
                   run(f"ops/setup/install-packages {'lint' if tier == 'quick' else 'test'}"),
                   is_setup=True, is_interactive=True)
    python = add("python", "installs Python packages", compute, [packages], run("ops/setup/python-environment"),
                 is_setup=True, is_background=False)
    program = builds("build", "builds the program", [packages], f"--{kind} holdfast holdfast-chaos")
    tests = builds("build-tests", "builds the Swift tests and the tools", [program],
                   f"--quick {' '.join(QUICK_TARGETS)}" if tier == "quick" else "--full --all", is_background=True)
    add("lint", "Swift, Python, JavaScript and shell", compute, [python], run("ops/lint"))
    add("javascript", "the web app's logic", clock, [packages],
        run("node --test --test-reporter tap Tests/Web", count_tests=counter(r"^# pass (\d+)")))
    add("tour", "README's commands", clock, [python, program], lambda: tour_jobs(kind, logs / "tour"))
    if tier == "quick":
        add("unit", "the fastest Swift suites", compute, [tests], lambda: swift_jobs(kind, "unit"))
        return stages, stages

    old = add("build-old", "builds the last release, unless HOLDFAST_OLD_PROGRAM names it", compiler, [packages],
              run("ops/setup/build-last-release"), is_setup=True, is_background=True)
    add("clients", "real clients, browsers and the guides' commands", clock,
        [python, program, old] if tier == "long" else [python, program],
        lambda: client_jobs(kind, logs / "clients", is_long=tier == "long"))
    # These are the longest single jobs, so they come first. One second means one round, with a tenth of the inputs.
    add("fuzz", "mutated inputs for every parser", compute, [tests],
        run("holdfast-fuzz" if tier == "long" else "holdfast-fuzz --seconds 1"))
    add("fuzz-cost", "the time and memory of hostile requests", compute, [tests],
        run("holdfast-fuzz --cost --seconds 1200" if tier == "long" else "holdfast-fuzz --cost"))
    add("seeds", "nine random simulations", compute, [tests], run("holdfast-simulate --seed 4 --seeds 9"))
    for name, summary, lane in [
        ("sockets", "the runtime, on real sockets", clock), ("processes", "clusters of real processes", clock),
        ("simulations", "simulated clusters under faults", compute), ("unit", "all other Swift suites", compute),
    ]:
        add(name, summary, lane, [tests], functools.partial(swift_jobs, kind, name))
    add("fuzz-log", "mutated commands of the recorded log", compute, [tests], run(
        "holdfast-fuzz --target wire.Catalog.CatalogCommand --seconds 3 --samples Tests/Core/CatalogTests/Recordings/log.txt"))
    add("formats", "the recorded encodings", compute, [tests], run("holdfast-fuzz --formats Tests/Formats/messages.txt"))
    standard = [stage for stage in stages if stage is not old]

    quick = builds("build-quick", "builds the quick program", [program], "--quick holdfast holdfast-chaos",
                   is_background=True)
    add("tour-quick", "README's commands on the quick build", clock, [python, quick],
        lambda: tour_jobs("quick", logs / "tour-quick"))
    add("clients-quick", "the client tests on the quick build", clock, [python, quick],
        lambda: client_jobs("quick", logs / "clients-quick", is_long=False))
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
        lambda: swift_jobs(kind, "etcd-raft", HOLDFAST_LONG="1"))
    add("old-seeds", "every seed that has ever failed", compute, [tests], run("holdfast-simulate --list chaos/seeds"))
    foundings = ["--scenario founding-of-three --every-step", "--scenario founding --sample 4",
                 "--scenario lost-volumes --sample 2", "--scenario lost-data --sample 2",
                 "--fault empty-volumes --seeds 12"]
    add("founding", "faults while identical nodes form a cluster", compute, [tests],
        lambda: [Job([product(kind, "holdfast-simulate"), *line.split()], line.split()[1]) for line in foundings])
    add("bug-hunt", "bugs planted in the simulator", compute, [tests], run("holdfast-simulate --bug all"))
    add("planted-bugs", "bugs planted in the sync planner", compiler, [packages], run("ops/plant-bugs"), is_background=True)
    return stages, stages if tier == "long" else standard


def product(kind, name):
    """Returns a program's path without the link to its directory, which each build replaces."""
    return os.path.realpath(f"{PRODUCTS[kind]}/{name}")


def refuse_warnings(output):
    if "warning:" in output:
        raise JobError("the compiler warned")
    return 0


def counter(pattern, expected=None):
    """Returns a function that reads the number of tests from a job's output. A filter must not lose any."""
    def count_tests(output):
        count = sum(map(int, re.findall(pattern, output, re.M)))
        if count == 0 or expected not in (None, count):
            raise JobError(f"it ran {count} of {expected or 'its'} tests")
        return count
    return count_tests


@functools.cache
def swift_tests(kind):
    """Returns the command that runs Swift tests, and the number of tests in each of its jobs."""
    # ops/test may replace the program during the check.
    program = pathlib.Path(product(kind, "checked.xctest"))
    program.unlink(missing_ok=True)
    program.hardlink_to(product(kind, "holdfastPackageTests.xctest"))
    command = [program, "--testing-library", "swift-testing"]
    listing = subprocess.run([*command, "--list-tests"], stdout=subprocess.PIPE, text=True).stdout
    tests = re.findall(r"^((\w+)\.[^/\n]+)", listing, re.M)
    expected = QUICK_TARGETS + [path.name for path in pathlib.Path("Tests").glob("*/*Tests") if kind == "full"]
    if missing := set(expected) - {target for _, target in tests}:
        raise JobError(f"{program} has no tests of {', '.join(sorted(missing))}")
    return command, collections.Counter(suite if target in LARGE_TARGETS else target for suite, target in tests)


def swift_jobs(kind, stage, **variables):
    command, counts = swift_tests(kind)
    # Tests that only compute gain nothing from threads, because the lane has a job for each processor.
    serial = ["--no-parallel"] if stage in ("unit", "simulations") else []
    return [
        Job([*command, *serial, "--filter", f"^{re.escape(name)}[./]"], name, variables,
            count_tests=counter(r"Test run with (\d+) test", count))
        for name, count in counts.most_common() if SWIFT_STAGES.get(name.partition(".")[0], "unit") == stage]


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


def client_jobs(kind, log, is_long):
    if not is_long:
        return [pytest_job(kind, log, "-n3", "--dist=worksteal", "-m", "not long and not tour", "Tests/EndToEnd")]
    # A job for each folder, so that an interruption loses less.
    folders = sorted({path.parts[2] for path in pathlib.Path("Tests/EndToEnd").rglob("test_*.py")} - {"kubernetes"})
    return [pytest_job(kind, log, "-n2", "-m", "not tour", f"Tests/EndToEnd/{name}", name=name) for name in folders]

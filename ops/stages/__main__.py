"""Checks the repository: installs the tools, lints, builds, and runs the tests.

Without options, it runs the short tier on the debug build, which cluster/up and swift build also make.
Each stage writes its output to .build/check. To run one test, see ops/test.
"""

import argparse
import collections
import contextlib
import fcntl
import hashlib
import os
import pathlib
import subprocess
import sys
import time
import xml.etree.ElementTree

from progress import minutes
from runner import Runner
from table import stages_of

LOGS = pathlib.Path(".build/check")
TOP_FILES = ".dockerignore", ".gitattributes", ".swift-format", "LICENSE"
# With these, tests would run fewer cases, or overwrite the recordings that they compare with.
IGNORED_VARIABLES = "FUZZ_SEEDS", "PYTEST_ADDOPTS", "REWRITE", "SEEDS"


def parse_arguments():
    parser = argparse.ArgumentParser(prog="ops/check", description=__doc__, allow_abbrev=False)
    tiers = parser.add_mutually_exclusive_group()
    tiers.add_argument("--ci", dest="tier", action="store_const", const="ci", default="short",
                       help="add the slower tests that continuous integration runs, on the same debug build")
    tiers.add_argument("--full", dest="tier", action="store_const", const="full",
                       help="run all tests but the long ones on the release build, as ops/release requires; needs root")
    tiers.add_argument("--long", dest="tier", action="store_const", const="long",
                       help="add to --full long random runs, large transfers, more clients, the debug build, "
                            "more planted bugs, failing disks and the packages; needs root")
    parser.add_argument("--continue", dest="resumes", action="store_true",
                        help="skip what has passed in this tier, unless a file has changed since")
    parser.add_argument("--list", action="store_true", help="list the tier's stages")
    parser.add_argument("names", nargs="*", metavar="STAGE", help="run only these stages, and what they need")
    return parser.parse_intermixed_args()


def select(stages, names):
    """Returns the named stages and their needs."""
    if unknown := set(names) - {stage.name for stage in stages}:
        print(f"error: no stage '{min(unknown)}' in this tier; see ops/check [--ci | --full | --long] --list", file=sys.stderr)
        sys.exit(2)
    wanted = {stage for stage in stages if stage.name in names}
    for stage in reversed(stages):
        if stage in wanted:
            wanted.update(stage.needs)
    return [stage for stage in stages if stage in wanted]


def digest_sources():
    """Returns a digest of the repository's files, without what builds, tests and clusters write.

    It uses their change times, so it also shows an edit during a check that was undone afterwards.
    """
    digest = hashlib.sha256()
    for folder, folders, files in os.walk("."):
        folders[:] = sorted(name for name in folders if name[0] not in "._" and folder != "./cluster")
        for path in (pathlib.Path(folder, name) for name in sorted(files)):
            # The output of the check itself may be saved at the top.
            if path.is_file() and (folder != "." or path.suffix in (".md", ".swift", ".yaml") or path.name in TOP_FILES):
                digest.update(b"%b %d\0" % (path, path.stat().st_ctime_ns))
    return digest.hexdigest()


def clean_commit():
    """Returns the commit that is checked out, or None if the files differ from it or there is none."""
    with contextlib.suppress(OSError, subprocess.CalledProcessError):
        if not subprocess.check_output(["git", "status", "--porcelain"], stderr=subprocess.DEVNULL):
            return subprocess.check_output(["git", "rev-parse", "HEAD"], text=True, stderr=subprocess.DEVNULL).strip()
    return None


def record_for_release(commit, passed):
    """Leaves the file that ops/release looks for, or takes it back after a failure."""
    record = LOGS / "passed" / commit
    record.parent.mkdir(exist_ok=True)
    if passed:
        record.touch()
    else:
        record.unlink(missing_ok=True)


def wall_seconds(results):
    """Returns the time during which at least one of the jobs ran."""
    total = end = 0
    for result in sorted(results, key=lambda result: result.started):
        total += max(0, result.ended - max(end, result.started))
        end = max(end, result.ended)
    return total


def print_slowest(runner):
    suites, files = [], collections.Counter()
    for stage, results in runner.results.items():
        for name, result in results.items():
            report = pathlib.Path(f"{runner.directory / stage.name / name}.xml")
            if report.exists():
                for case in xml.etree.ElementTree.parse(report).iter("testcase"):
                    files[f"{stage.name}: {case.get('classname')}"] += float(case.get("time", 0))
            elif name:
                suites.append((result.cpu_seconds, result.memory_bytes >> 20, name))
    if suites:
        print("\nThe slowest Swift suites, by processor time:")
    for seconds, megabytes, name in sorted(suites, reverse=True)[:20]:
        print(f"{seconds:6.0f} s {megabytes:6} MiB  {name}")
    if files:
        print("\nThe slowest files of client tests, by wall time:")
    for name, seconds in files.most_common(10):
        print(f"{seconds:6.0f} s  {name}")


def print_stages(runner, seconds):
    print(f"\n{'stage':28}{'wall':>7}{'processor':>11}{'tests':>7}")
    for stage in runner.stages:
        results = runner.results[stage].values()
        outcome = runner.outcomes.get(stage, "interrupted" if stage in runner.begun else "not run")
        count = sum(result.test_count for result in results)
        print(f"{stage.name:16}{outcome:12}{wall_seconds(results):5.0f} s{sum(r.cpu_seconds for r in results):9.0f} s"
              f"{count or '':7}".rstrip())
    print(f"{'this run':28}{seconds:5.0f} s{sum(os.times()[:4]):9.0f} s")


def main():
    options = parse_arguments()
    # The CI tier only adds stages to the short one, so they share their results.
    directory = LOGS / ("short" if options.tier == "ci" else options.tier)
    known, stages = stages_of(options.tier, directory)
    if options.names:
        stages = select(known, options.names)
    if options.list:
        print("\n".join(f"{stage.name:16}{stage.summary}" for stage in stages))
        return 0
    directory.mkdir(parents=True, exist_ok=True)
    try:
        fcntl.flock(os.open(LOGS, os.O_RDONLY), fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return "error: another ops/check is running in this checkout"

    os.environ["HOLDFAST_TIER"] = options.tier
    for name in IGNORED_VARIABLES:
        os.environ.pop(name, None)
    commit = clean_commit()
    started = time.monotonic()
    runner = Runner(stages, directory, digest_sources(), options.resumes)
    passed = runner.run()
    seconds = time.monotonic() - started
    is_unchanged = digest_sources() == runner.sources
    if options.tier in ("full", "long") and commit and is_unchanged:
        # A run of some stages can show that the commit fails, but not that it passes.
        has_failed = any(not result.passed for results in runner.results.values() for result in results.values())
        if has_failed or passed and not options.names:
            record_for_release(commit, passed)
    with open(directory / "summary", "w") as summary, contextlib.redirect_stdout(summary):
        print_slowest(runner)
        print_stages(runner, seconds)
        if not is_unchanged:
            print("warning: files changed during the check, so its results may not hold for them")
        if passed:
            print(f"\n{runner.test_count:,} tests passed in {minutes(seconds)}.")
    with contextlib.suppress(BrokenPipeError):  # Ctrl-C also ends the reader of a pipe.
        print((directory / "summary").read_text(), end="")
    if passed:
        return 0
    command = " ".join(["ops/check", *(word for word in sys.argv[1:] if word != "--continue"), "--continue"])
    return f"error: the check {'was interrupted' if runner.is_interrupted else 'failed'}; run the rest with: {command}"


sys.exit(main())

"""`chaos/run` and `chaos/soak`, in a repository of their own, with stand-ins for the programs."""

import os
import shutil
import subprocess

import pytest

from support.cluster import ROOT

pytestmark = pytest.mark.ci

# A scenario outlasts its share of the soak, so that none is repeated.
CHAOS = """
case $1 in
    list) printf '%s\\tuser\\tnodes are killed\\n' kill-nodes failover ;;
    check) echo "$@" ;;
    *) echo "cluster in /var/tmp/holdfast-chaos-0123456789ab"; echo "seed 7"; sleep 0.5; exit 1 ;;
esac
"""
FAILING_SEED = 'echo "seed 5: FAILED"; echo "  repeat: $(realpath "$0") --seed 5"; exit 1'
PROGRAMS = {
    "holdfast": "", "holdfast-chaos": CHAOS, "holdfast-simulate": FAILING_SEED,
    "holdfast-fuzz": 'echo "  repeat: $0 --input 00"; exit 1',
}


@pytest.fixture
def run(tmp_path):
    """Runs a shell command in the repository's root. Its build script builds nothing."""
    shutil.copytree(ROOT / "chaos", tmp_path / "chaos", ignore=shutil.ignore_patterns("*.md"))
    scripts = {f".build/release/{name}": text for name, text in PROGRAMS.items()}
    for name, text in {**scripts, "ops/setup/build": "", "ops/setup/install-packages": 'echo "$@" >>installed'}.items():
        path = tmp_path / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"#!/bin/sh\n{text}\n")
        path.chmod(0o755)
    (tmp_path / ".build/bin").symlink_to("release")

    def run(command):
        return subprocess.run(
            command, shell=True, cwd=tmp_path, env={"PATH": os.environ["PATH"]}, text=True,
            capture_output=True, timeout=60)

    run("git init && git -c user.name=a -c user.email=a@example.com commit --allow-empty -m a")
    return run


@pytest.mark.parametrize("variables, programs", [
    ("", ".build/release"), ("HOLDFAST_PROGRAMS=.build/release", ".build/soak/programs")])
def test_a_report_has_commands_that_work_from_the_root(run, tmp_path, variables, programs):
    assert run(f"{variables} chaos/soak --hours 0.0001").returncode == 1
    report = (tmp_path / "chaos/REPORT.md").read_text()
    assert [word for word in report.split() if word.startswith("/")] == []
    commands = {line.split("repeat: ")[1] for line in report.splitlines() if "repeat: " in line}
    assert commands == {
        "chaos/run kill-nodes --seed 7", "chaos/run failover --seed 7",
        f"{programs}/holdfast-fuzz --input 00", f"{programs}/holdfast-simulate --seed 5"}
    assert {run(command).returncode for command in commands} == {1}


def test_a_soak_runs_each_scenario_even_after_its_time_is_up(run, tmp_path):
    run("chaos/soak --hours 0.0001")
    assert sorted(log.stem for log in tmp_path.glob(".build/soak/[0-9]*.log")) == ["1-kill-nodes", "2-failover"]


def test_a_soak_does_not_start_without_a_place_for_its_report(run):
    assert run("chaos/soak --hours 1 --report missing/report.md").returncode == 2


@pytest.mark.parametrize("command, packages", [
    ("chaos/run kill-nodes", ["chaos"]), ("chaos/run upgrade old", ["chaos", "previews"]),
    ("chaos/soak --hours 0.0001", ["chaos", "previews"])])
def test_the_scenarios_get_their_packages(run, tmp_path, command, packages):
    run(command)
    assert (tmp_path / "installed").read_text().split() == packages


@pytest.mark.parametrize("command", ["chaos/run", "chaos/soak --hours 0.0001"])
@pytest.mark.parametrize("old, first", [("", "failover"), ("/old/holdfast", "upgrade")])
def test_a_run_of_all_scenarios_upgrades_only_if_it_has_an_old_program(run, tmp_path, command, old, first):
    (tmp_path / ".build/release/holdfast-chaos").write_text("""#!/bin/sh
        [ $1 != list ] || exec printf 'upgrade\\told-program\\t-\\nfailover\\tuser\\t-\\n'
        echo $1 >>ran; sleep 0.2""")
    run(f"HOLDFAST_OLD_PROGRAM={old} {command}")
    assert (tmp_path / "ran").read_text().split()[0] == first


def test_check_gets_only_its_file(run):
    assert run("chaos/run check history").stdout == "check history\n"


def test_an_unknown_scenario_points_to_the_list(run):
    result = run("chaos/run kill")
    assert result.stderr == "error: unknown scenario 'kill'; see chaos/run list\n"
    assert result.returncode == 2


def test_help_keeps_the_last_verdict(run, tmp_path):
    run("mkdir .build/chaos; touch .build/chaos/kill-nodes.html; chaos/run kill-nodes --help")
    assert (tmp_path / ".build/chaos/kill-nodes.html").exists()

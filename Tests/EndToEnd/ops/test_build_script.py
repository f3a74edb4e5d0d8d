"""How `ops/setup/build` chooses between the kinds of build, in a repository with a stand-in for the compiler."""

import os
import shutil
import subprocess

import pytest

from support.cluster import ROOT

pytestmark = pytest.mark.ci

# It is called as `swift build --configuration KIND`.
SWIFT = """
echo "$3" >>compiled
mkdir -p ".build/$3"
touch ".build/$3.yaml"
eval "${MEANWHILE:-}"
printf '#!/bin/sh\\necho "holdfast 1 (commit 0, %s build)"\\n' "$3" | install /dev/stdin ".build/$3/holdfast"
"""


@pytest.fixture
def run(tmp_path):
    for folder in "setup", "packaging", "bench":
        shutil.copytree(ROOT / "ops" / folder, tmp_path / "ops" / folder)
    (tmp_path / "Sources").mkdir()
    for name, text in {"swift": SWIFT, "ops/setup/install-packages": "", "Package.swift": "", "Sources/a.swift": ""}.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{text}")
        (tmp_path / name).chmod(0o755)
    path = f"{tmp_path}:{tmp_path}/ops/setup:{tmp_path}/.build/bin:{os.environ['PATH']}"
    return lambda command: subprocess.run(
        command, shell=True, cwd=tmp_path, env={"PATH": path}, text=True, capture_output=True, timeout=60)


@pytest.mark.parametrize("commands, compiled, linked", [
    ("build; build", "debug", "debug"),
    ("build; build --release; build", "debug release", "release"),
    ("build --release; build --debug", "release debug", "release"),
    ("build --release; touch Sources/a.swift Sources/README.md Sources/.a.swift.swp; build", "release", "release"),
    ("build --release; echo >>Sources/a.swift; build", "release debug", "debug"),
    ("build --release; rm Sources/a.swift; build", "release debug", "debug"),
    ("build --release; touch Sources/b.js; build; rm Sources/b.js; build", "release debug", "release"),
    ("build --release; rm .build/release/holdfast; build", "release debug", "debug"),
    ("build; MEANWHILE='exit 1' build --release; build", "debug release", "debug"),
    ("MEANWHILE='touch Sources/b.js' build; rm Sources/b.js; build", "debug debug", "debug"),
])
def test_the_stable_path_leads_to_the_best_current_build(run, commands, compiled, linked):
    assert run(commands).returncode == 0
    assert run("cat compiled").stdout.split() == compiled.split()
    assert f"{linked} build" in run("holdfast --version").stdout


def test_only_a_debug_build_names_the_flag_for_a_release_one(run):
    assert run("build").stdout.count("cluster/up --release") == 1
    assert "debug" not in run("build --release; build").stdout


@pytest.mark.parametrize("meanwhile", ["true", "exit 1"])
def test_the_plan_for_selected_targets_is_not_left_for_swift_build(run, meanwhile):
    assert run(f"MEANWHILE='{meanwhile}' build >/dev/null; cat compiled; find .build -name '*.yaml'").stdout == "debug\n"


@pytest.mark.parametrize("plan, script, has_terminal", [
    (None, "build", False), (None, "TERM=xterm script -qec build /dev/null", True),
    ('"-color-diagnostics"', "build", True), ('"-g"', "TERM=xterm script -qec build /dev/null", False)])
def test_swift_gets_a_terminal_if_it_had_one_before(run, plan, script, has_terminal):
    if plan:
        run(f"mkdir -p .build/debug; echo '{plan}' >.build/debug/description.json")
    assert run(f"MEANWHILE='[ ! -t 1 ] || touch terminal' {script} </dev/null").returncode == 0
    assert (run("test -e terminal").returncode == 0) == has_terminal


def test_a_file_with_a_warning_is_compiled_again(run):
    run("build --release; touch .build/release/a.swift.o .build/release/b.swift.o")
    assert "warning: unused" in run("MEANWHILE='echo /Sources/a.swift:1:1: warning: unused' build --release").stderr
    assert run("cd .build/release; echo *.o").stdout == "b.swift.o\n"


@pytest.mark.parametrize("command", [
    "ops/packaging/build-deb $HOLDFAST_PROGRAM .", "ops/packaging/build-archive $HOLDFAST_PROGRAM .",
    "ops/bench/peer start", "ops/bench/drives --dir cluster"])
def test_packages_and_benchmarks_refuse_a_debug_build(run, command):
    result = run(f"build; export HOLDFAST_PROGRAM=$PWD/.build/bin/holdfast; {command}")
    assert result.returncode == 1 and "is a debug build" in result.stderr

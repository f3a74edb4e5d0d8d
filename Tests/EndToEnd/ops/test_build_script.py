"""How `ops/setup/build` chooses between the kinds of build, in a repository with a stand-in for the compiler."""

import os
import shutil
import subprocess

import pytest

from support.cluster import ROOT

SWIFT = """
echo "$HOLDFAST_BUILD" >>compiled
eval "${MEANWHILE:-}"
mkdir -p "$3/release"
printf '#!/bin/sh\\necho "holdfast 1 (commit 0, %s build)"\\n' "$HOLDFAST_BUILD" | install /dev/stdin "$3/release/holdfast"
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
    ("build; build", "quick", "quick"),
    ("build; build --full; build", "quick full", "full"),
    ("build --full; build --quick", "full quick", "full"),
    ("HOLDFAST_BUILD=quick build --full", "full", "full"),
    ("build --full; touch Sources/a.swift Sources/README.md Sources/.a.swift.swp; build", "full", "full"),
    ("build --full; echo >>Sources/a.swift; build", "full quick", "quick"),
    ("build --full; rm Sources/a.swift; build", "full quick", "quick"),
    ("build --full; touch Sources/b.js; build; rm Sources/b.js; build", "full quick", "full"),
    ("build --full; rm .build/release/holdfast; build", "full quick", "quick"),
    ("build; MEANWHILE='exit 1' build --full; build", "quick full", "quick"),
    ("MEANWHILE='touch Sources/b.js' build; rm Sources/b.js; build", "quick quick", "quick"),
])
def test_the_stable_path_leads_to_the_best_current_build(run, commands, compiled, linked):
    assert run(commands).returncode == 0
    assert run("cat compiled").stdout.split() == compiled.split()
    assert f"{linked} build" in run("holdfast --version").stdout


def test_only_a_quick_build_names_the_flag_for_a_full_one(run):
    assert run("build").stdout.count("cluster/up --full") == 1
    assert "quick" not in run("build --full; build").stdout


def test_a_file_with_a_warning_is_compiled_again(run):
    run("build --full; touch .build/release/a.swift.o .build/release/b.swift.o")
    assert "warning: unused" in run("MEANWHILE='echo /Sources/a.swift:1:1: warning: unused' build --full").stderr
    assert run("cd .build/release; echo *.o").stdout == "b.swift.o\n"


@pytest.mark.parametrize("command", [
    "ops/packaging/build-deb $HOLDFAST_PROGRAM .", "ops/packaging/build-archive $HOLDFAST_PROGRAM .",
    "ops/bench/peer start", "ops/bench/drives --dir cluster"])
def test_packages_and_benchmarks_refuse_a_quick_build(run, command):
    result = run(f"build; export HOLDFAST_PROGRAM=$PWD/.build/bin/holdfast; {command}")
    assert result.returncode == 1 and "is a quick build" in result.stderr

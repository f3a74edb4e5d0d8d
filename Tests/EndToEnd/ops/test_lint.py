"""Which files `ops/lint` wants types in. It runs in a small tree without Git, which has one older file of each language."""

import re
import shutil
import subprocess

import pytest

from support.cluster import ROOT

pytestmark = pytest.mark.ci

SCRIPT = "#!/usr/bin/env python3\n"
UNTYPED_PYTHON = "def double(number):\n    return 2 * number\n"
TYPED_PYTHON = "import old\n\n\ndef double(number: int) -> int:\n    return old.double(number)\n"
UNTYPED_JS = "export const double = number => 2 * number;\n"
TYPED_JS = 'import {double} from "./old.js";\n\n/** @param {number} number */\nexport const twice = number => double(number);\n'
OLDER = {"ops/old.py": UNTYPED_PYTHON, "Sources/Web/app/old.js": UNTYPED_JS}


@pytest.fixture
def lint(tmp_path):
    def write(files):
        for name, text in files.items():
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).write_text(text)
            (tmp_path / name).chmod(0o755)

    def run(language, files):
        """Adds the files, and returns the exit status and the output."""
        write(files)
        done = subprocess.run([tmp_path / "ops/lint", language], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        return done.returncode, done.stdout

    for folder in "ops/setup", "ops/types":
        shutil.copytree(ROOT / folder, tmp_path / folder)
    write({"ops/reference/openapi.yaml": "paths: {}\ncomponents: {schemas: {}}\n",
           "Sources/Web/app/tsconfig.json": (ROOT / "Sources/Web/app/tsconfig.json").read_text()})
    write({"ops/lint": re.sub(r"untyped_count=\d+", "untyped_count=2", (ROOT / "ops/lint").read_text()),
           "ops/types/untyped.txt": "".join(f"{name}\n" for name in OLDER), **OLDER,
           "ops/setup/install-packages": "#!/bin/sh\n", "ops/setup/python-environment": "#!/bin/sh\n"})
    (tmp_path / ".build").mkdir()
    (tmp_path / ".build/python").symlink_to(ROOT / ".build/python")
    return run


def test_new_python_outside_tests_needs_types(lint):
    typed = {"ops/new.py": TYPED_PYTHON, "ops/a-tool": SCRIPT + TYPED_PYTHON, "chaos/a-tool": SCRIPT + TYPED_PYTHON}
    status, output = lint("python", {**typed, "Tests/test_new.py": UNTYPED_PYTHON})
    assert status == 0, output
    status, output = lint("python", {"ops/bad.py": UNTYPED_PYTHON, "chaos/bad-tool": SCRIPT + UNTYPED_PYTHON})
    assert status == 1
    assert sorted(re.findall(r"^(\S+):\d+: error: .*no-untyped-def", output, re.M)) == ["chaos/bad-tool", "ops/bad.py"]


def test_a_new_file_of_the_web_app_needs_types(lint):
    status, output = lint("javascript", {"Sources/Web/app/new.js": TYPED_JS})
    assert status == 0, output
    status, output = lint("javascript", {"Sources/Web/app/views/bad.js": UNTYPED_JS})
    assert status == 1
    assert re.findall(r"^(\S+):\d+: .*implicitly has an 'any' type", output, re.M) == ["Sources/Web/app/views/bad.js"]


@pytest.mark.parametrize("listed, message", [
    ([*OLDER, "ops/lint"], "may only shrink"),
    (["ops/old.py"], "lower untyped_count in ops/lint to 1"),
    (["ops/old.py", "ops/gone.py"], "ops/gone.py is gone"),
])
def test_the_list_of_older_files_only_shrinks(lint, listed, message):
    status, output = lint("python", {"ops/types/untyped.txt": "".join(f"{name}\n" for name in listed)})
    assert status == 1 and message in output

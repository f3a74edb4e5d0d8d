"""Nested ignore files mean to `holdfast sync` what they mean to git."""

import os
import random
import subprocess

import pytest

from cli.sync_device import remote_paths

FOLDERS, FILES = ["a", "b", "build"], ["x", "y.o", "z.log"]


def random_pattern(rng):
    names = [rng.choice(FOLDERS + ["*", "**"]) for _ in range(rng.choice([0, 0, 1, 2]))]
    names.append(rng.choice(FOLDERS + FILES + ["*.o", "*.log", "?", "*", "[xy]*"]))
    return rng.choice(["", "", "!"]) + rng.choice(["", "", "/"]) + "/".join(names) + rng.choice(["", "", "", "/"])


def random_tree(rng, folder, depth):
    files = {f"{folder}/{name}": name for name in FILES if rng.random() < 0.7}
    if rng.random() < 0.6:
        files[f"{folder}/.holdfastignore"] = "".join(f"{random_pattern(rng)}\n" for _ in range(rng.randint(1, 4)))
    for name in FOLDERS:
        if depth and rng.random() < 0.6:
            files |= random_tree(rng, f"{folder}/{name}", depth - 1)
    return files


def ignored_by_git(files, repository):
    for path, text in files.items():
        target = repository / path.replace(".holdfastignore", ".gitignore")
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_text(text)
    env = {"PATH": os.environ["PATH"], "HOME": str(repository), "GIT_CONFIG_NOSYSTEM": "1"}
    subprocess.run(["git", "init", "--quiet"], cwd=repository, env=env, check=True)
    return set(subprocess.run(["git", "check-ignore", "--stdin"], cwd=repository, env=env, check=True, text=True,
                              input="\n".join(files), capture_output=True).stdout.splitlines())


def without_rules(paths):
    return {path for path in paths if not path.endswith(".holdfastignore")}


@pytest.mark.parametrize("seed", [1, 2])
def test_uploads_and_downloads_leave_out_what_git_ignores(laptop, desktop, tmp_path, seed):
    rng = random.Random(seed)
    files = {".holdfastignore": "*.log\n/tree1/a/\n"}
    for number in range(15):
        files |= random_tree(rng, f"tree{number}", 3)
    wanted = without_rules(files.keys() - ignored_by_git(files, tmp_path / "git"))

    # The server gets every file, and the rules only afterwards.
    laptop.save({path: files[path] for path in without_rules(files)})
    laptop.sync()
    laptop.save({path: text for path, text in files.items() if path.endswith(".holdfastignore")})
    laptop.sync()
    desktop.sync()
    assert without_rules(desktop.files) == wanted

    laptop.save({f"copy/{path}": text for path, text in files.items()})
    laptop.sync()
    assert without_rules(path.removeprefix("copy/") for path in remote_paths(laptop) if path.startswith("copy/")) == wanted

"""Fixtures for tests of the `holdfast` command."""

import pytest

from cli.shell import Shell
from support.cluster import unique


@pytest.fixture(scope="session")
def new_shell(cluster, tmp_path_factory):
    """Creates a user, and signs them in. `options` go to `holdfast user add`."""
    def create(prefix, *options):
        name = unique(prefix)
        shell = Shell(cluster, tmp_path_factory.mktemp(prefix), name, cluster.admin("user", "add", name, *options))
        password = shell.write("password", shell.password + "\n")
        shell.run("login", cluster.url(), "--username", name, "--password-file", password)
        return shell

    return create


@pytest.fixture
def ada(new_shell):
    return new_shell("ada")


@pytest.fixture
def bob(new_shell):
    return new_shell("bob")


@pytest.fixture
def plan(ada):
    """The path of ada's file `notes/plan`, which contains `first`."""
    ada.put(f"{ada}/notes/plan", "first")
    return f"{ada}/notes/plan"


@pytest.fixture
def notes(ada, plan):
    """The path of the folder that contains `plan`."""
    return f"{ada}/notes"

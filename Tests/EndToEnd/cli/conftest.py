"""Fixtures for tests of the `holdfast` command."""

import contextlib

import pytest

from cli.shell import Shell
from cli.sync_device import Device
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


@pytest.fixture
def new_device(tmp_path_factory):
    """Creates a device of a user, which syncs with a new folder in their drive by default."""
    with contextlib.ExitStack() as stack:
        yield lambda user, remote=None: stack.enter_context(
            Device(user, tmp_path_factory.mktemp("device"), remote or f"{user}/{unique('work')}"))


@pytest.fixture(scope="module")
def owner(new_shell):
    return new_shell("owner")


@pytest.fixture
def laptop(new_device, owner):
    return new_device(owner)


@pytest.fixture
def desktop(new_device, owner, laptop):
    return new_device(owner, laptop.remote)

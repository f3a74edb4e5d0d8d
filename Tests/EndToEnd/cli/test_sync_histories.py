"""Three `holdfast sync` agents, whose files are read, written and deleted at random while nodes are killed.

Each file has a history of its own, which the model in `sync_model.py` must explain.
"""

import concurrent.futures
import contextlib
import ctypes
import os
import random
import threading
import time

import pytest

from cli.shell import Shell
from cli.sync_device import Device
from cli.sync_model import Read, Stable, Write, explained_length
from support.cluster import wait_for

DEVICE_COUNT = 3
STEPS_PER_ROUND = 10
# Agents hold back more than 1,000 deletions, or those of more than half of their folder.
MAX_DELETIONS = 900
AT_FDCWD, RENAME_EXCHANGE = -100, 2
libc = ctypes.CDLL(None, use_errno=True)


class ObservedDevice(Device):
    """Each write returns the value that it replaced, whatever the agent does meanwhile."""

    def __init__(self, user, home):
        super().__init__(user, home, user.name)
        self.spare = home / "spare"

    def is_up_to_date(self):
        assert self.agent.poll() is None, self.log[-2_000:]
        return self.status["state"] == "up-to-date"

    def read(self, name):
        with contextlib.suppress(FileNotFoundError):
            return (self.folder / name).read_text()

    def replace(self, name, value):
        """Saves by renaming, as most editors do."""
        self.spare.write_text(value)
        for _ in range(100):
            if libc.renameat2(AT_FDCWD, bytes(self.spare), AT_FDCWD, bytes(self.folder / name), RENAME_EXCHANGE) == 0:
                return self.take_spare()
            with contextlib.suppress(FileExistsError):
                os.link(self.spare, self.folder / name)
                return self.spare.unlink()
        raise OSError(ctypes.get_errno(), "renameat2")

    def overwrite(self, name, value):
        """Saves in place. All values have the same size."""
        with contextlib.suppress(FileNotFoundError), open(self.folder / name, "r+b", buffering=0) as file:
            old = file.read().decode()
            os.pwrite(file.fileno(), value.encode(), 0)
            return old
        return self.replace(name, value)

    def delete(self, name):
        with contextlib.suppress(FileNotFoundError):
            (self.folder / name).rename(self.spare)
            return self.take_spare()

    def take_spare(self):
        value = self.spare.read_text()
        self.spare.unlink()
        return value


def contents(folder):
    """Maps the names of the histories' files and of their conflict copies to their values."""
    found = {}
    for file in folder.glob("file-*"):
        with contextlib.suppress(FileNotFoundError):
            found[file.name] = file.read_text()
    return found


def stabilize(devices):
    """Waits until the agents are idle and their folders are equal, and returns their contents."""
    def is_stable():
        found[:] = [contents(device.folder) for device in devices]
        return (all(other == found[0] for other in found) and all(device.is_up_to_date() for device in devices)
                and all(contents(device.folder) == found[0] for device in devices))

    found = []
    try:
        wait_for("the folders are equal", is_stable, seconds=60)
    except AssertionError as error:
        error.add_note(f"differences: {[dict(other.items() ^ found[0].items()) for other in found[1:]]}")
        error.add_note("".join(device.attempt("sync", "status").stdout for device in devices))
        raise
    return found[0]


@contextlib.contextmanager
def killing_nodes(cluster, chance):
    """Kills one or two nodes at a time and restarts them, until the block ends."""
    def kill():
        while not is_done.wait(chance.uniform(0.1, 1)):
            victims = chance.sample(cluster.nodes, chance.randint(1, 2))
            for node in victims:
                cluster.kill(node)
            is_done.wait(chance.uniform(0, 1))
            cluster.start(*victims)

    is_done = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        killer = pool.submit(kill)
        try:
            yield
        finally:
            is_done.set()
            killer.result()


def plan_round(names, seconds, chance):
    """Returns (time, name, action, device numbers) in order. Some files get their steps in a burst."""
    steps = []
    for name in names:
        span = seconds * chance.choice([0.1, 0.5, 1, 1])
        start = chance.uniform(0, seconds - span)
        for action in chance.choices(["read", "replace", "overwrite", "twins", "delete"], [8, 5, 4, 1, 2],
                                     k=STEPS_PER_ROUND):
            numbers = chance.sample(range(DEVICE_COUNT), 2 if action == "twins" else 1)
            steps.append((start + chance.uniform(0, span), name, action, numbers))
    return sorted(steps)


def play_round(steps, devices, histories):
    """Carries out steps, one at a time. "twins" writes the same value on two devices."""
    began = time.monotonic()
    for seconds, name, action, numbers in steps:
        time.sleep(max(0, began + seconds - time.monotonic()))
        history = histories[name]
        value = f"{name}:{len(history):03}"
        for number in numbers:
            device = devices[number]
            if action == "read":
                history.append(Read(number, device.read(name)))
            elif action == "delete":
                history.append(Write(number, None, device.delete(name)))
            else:
                write = device.overwrite if action == "overwrite" else device.replace
                history.append(Write(number, value, write(name, value)))


def describe(history, length):
    return "\n".join(f"{'  unexplained: ' if index == length else '  '}{event}" for index, event in enumerate(history))


@pytest.mark.parametrize("batches, files, rounds, seconds", [
    (1, 40, 1, 1.5),
    pytest.param(10, 100, 2, 4, marks=pytest.mark.long),
])
def test_the_model_explains_every_history(own_cluster, tmp_path_factory, batches, files, rounds, seconds):
    chance, histories = random.Random(), {}
    user = Shell(own_cluster, tmp_path_factory.mktemp("ada"), "ada", own_cluster.admin("user", "add", "ada"))
    user.login(",".join(f"http://{edge}" for edge in own_cluster.edges))
    devices = [ObservedDevice(user, tmp_path_factory.mktemp("device")) for _ in range(DEVICE_COUNT)]
    names = [[f"file-{batch * files + index:04}" for index in range(files)] for batch in range(batches)]
    plans = [(batch, plan_round(batch, seconds, chance)) for batch in names for _ in range(rounds)]
    deleters = [numbers[0] for _, steps in plans for _, _, action, numbers in steps if action == "delete"]
    max_deletions = max(map(deleters.count, range(DEVICE_COUNT)))
    assert max_deletions <= MAX_DELETIONS
    for index in range(2 * max_deletions):
        (devices[0].folder / f"padding-{index}").write_text(str(index))

    with contextlib.ExitStack() as stack:
        for device in devices:
            stack.enter_context(device).start()
        wait_for("all have the padding", lambda: all(
            len(list(device.folder.glob("padding-*"))) == 2 * max_deletions for device in devices), seconds=60)
        with killing_nodes(own_cluster, chance):
            for batch, steps in plans:
                histories |= {name: histories.get(name, []) for name in batch}
                play_round(steps, devices, histories)
                stable = stabilize(devices)
                for name in batch:
                    copies = frozenset(value for other, value in stable.items() if other.startswith(f"{name} "))
                    histories[name].append(Stable(stable.get(name), copies))

    unexplained = [describe(history, length) for history in sorted(histories.values(), key=len)
                   if (length := explained_length(history, DEVICE_COUNT)) < len(history)]
    assert not unexplained, f"{len(unexplained)} of {len(histories)} histories:\n" + "\n\n".join(unexplained[:10])
    # The server has the same, and the files of earlier batches haven't changed since.
    devices[0].run("get", "--quiet", "--include", "file-*", user.name, "fetched")
    assert contents(devices[0].home / "fetched") == stable
    assert [name for name, history in histories.items() if history[-1].value != stable.get(name)] == []
    assert any(history[-1].conflicts for history in histories.values()), "no conflict was tested"

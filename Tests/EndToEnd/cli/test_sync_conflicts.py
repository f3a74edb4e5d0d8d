"""`holdfast sync` creates no needless conflict copies, also on cloned and killed devices."""

import contextlib
import itertools
import re
import shutil
import subprocess
import time

import pytest

from cli.sync_device import remote_paths, sync


@contextlib.contextmanager
def mounted(image, device):
    subprocess.run(["mount", "-o", "loop", image, device.folder], check=True)
    try:
        yield
    finally:
        device.kill()
        subprocess.run(["umount", device.folder], check=True)


@pytest.mark.long
def test_a_machine_and_its_disk_image_become_two_devices(laptop, desktop, tmp_path):
    image = tmp_path / "original"
    subprocess.run(["mkfs.ext4", "-q", image, "200M"], check=True)
    with mounted(image, laptop):
        laptop.save({"plan": "first"})
        laptop.sync()
    subprocess.run(["cp", "--sparse=always", image, tmp_path / "clone"], check=True)
    desktop.sync()
    shutil.copy(laptop.sync_session, desktop.sync_session)

    with mounted(image, laptop), mounted(tmp_path / "clone", desktop):
        pairs = list(itertools.permutations([laptop.start(), desktop.start()]))
        for number, (writer, reader) in enumerate(pairs * 3):
            writer.save({"plan": str(number)})
            reader.wait_for_files({"plan": str(number)})
        assert (laptop.log + desktop.log).count("seems to have a clone") == 1
        names = {device: device.status["device"] for device in (laptop, desktop)}
        assert names[laptop] != names[desktop]

        for device in names:
            device.kill()
        for loser, winner in pairs:
            loser.save({"plan": names[loser]})
            winner.sync()
            winner.save({"plan": f"later than {names[loser]}"})
            sync(winner, loser, winner)
        copies = {text: re.search(r" on (.*?),", path)[1] for path, text in laptop.files.items() if path != "plan"}
        assert copies == {name: name for name in names.values()}


@pytest.mark.long
def test_killing_a_device_that_only_receives_changes_nothing(laptop, desktop):
    desktop.start()
    for turn in range(8):
        # Deleting most of the first hundred files would need a confirmation.
        files = {f"{number}": f"{number} in turn {turn}" for number in range(5 * turn, 5 * turn + 100)}
        for path in laptop.files.keys() - files.keys():
            (laptop / path).unlink()
        desktop.kill()
        laptop.save(files)
        laptop.sync()
        # The kill must come between the first installation and the commit, which are milliseconds apart.
        count, deadline = desktop.log.count("downloaded"), time.monotonic() + 60
        desktop.start(state=None)
        while desktop.log.count("downloaded") < count + 5 + 13 * turn:
            assert time.monotonic() < deadline
        desktop.kill()
    sync(desktop, laptop)
    assert laptop.files == desktop.files == files
    assert remote_paths(laptop) == files.keys()


def test_a_version_that_arrives_by_another_route_is_no_conflict(laptop, desktop):
    laptop.save({"plan": "first"})
    sync(laptop, desktop)
    for text in "second", "third":
        laptop.save({"plan": text})
        laptop.sync()
    desktop.save({"plan": "second"})
    desktop.sync()
    assert desktop.files == {"plan": "third"}

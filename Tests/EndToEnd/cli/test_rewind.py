"""`holdfast rewind`, and how synced folders follow it."""

import datetime
import shlex

from cli.shell import FAILED, USAGE
from cli.sync_device import sync
from support.cluster import wait_for


def test_a_rewind_reverses_ransomware_on_all_devices_and_can_be_undone(laptop, desktop):
    laptop.save({"docs/plan": "good", "docs/a": "first", "docs/b": "second", "old/note": "kept"})
    sync(laptop, desktop)
    good = laptop.files
    time = laptop.api.send("POST", "folders", {"path": f"{laptop.name}/marker"}, status=201)["updated_at"]

    laptop.save({"docs/plan": "encrypted", "ransom/note": "pay"})
    for source, target in [("docs/a", "docs/a.locked"), ("docs/b", "b.locked")]:
        (laptop / source).rename(laptop / target)
    (laptop / "old/note").unlink()
    sync(laptop, desktop)
    bad = laptop.files

    assert laptop.run("rewind").split()[0] < time  # The whole drive.
    preview = [line.split()[0] for line in laptop.run("rewind", laptop.remote, "--to", time).splitlines()]
    assert preview == ["restore", "move", "move", "revert", "remove"]
    undo = laptop.stderr(0, "rewind", laptop.remote, "--to", time, "--yes").split("to undo: holdfast ")[1]
    sync(laptop, desktop)
    assert laptop.files == desktop.files == good

    laptop.run(*shlex.split(undo))
    sync(laptop, desktop)
    assert laptop.files == desktop.files == bad


def test_a_synced_folder_that_is_encrypted_warns_with_the_time_before(laptop):
    laptop.save({f"docs/{number}": f"good {number}" for number in range(24)})
    sync(laptop)
    good = laptop.files
    for name in good:
        (laptop / name).rename(laptop / f"{name}.locked")
    laptop.save({f"{name}.locked": f"encrypted {name}" for name in good})
    sync(laptop)

    def warnings():
        return laptop.api.send("GET", "me/notifications")["notifications"]

    wait_for("the warning", warnings)
    [change] = [warning["mass_change"] for warning in warnings()]
    assert f"{laptop.name} ({change['device']}) " in laptop.run("rewind")
    laptop.stderr(0, "rewind", "--to", change["rewind_to"], "--yes")
    sync(laptop)
    assert laptop.files == good


def test_a_time_that_is_invalid_or_too_early_is_refused(ada):
    assert "invalid time" in ada.stderr(USAGE, "rewind", "--to", "yesterday 25:00")
    for time in ["31d", "2020-01-01 12:00"]:
        assert "are still kept" in ada.stderr(FAILED, "rewind", "--to", time)


def test_commands_understand_the_same_times(ada, plan):
    def yesterday():
        return datetime.datetime.now(datetime.UTC).date() - datetime.timedelta(days=1)

    for text, time in ("yesterday", "00:00"), ("Yesterday 9:30", "09:30"), ("1 day ago", ""), ("24h", ""):
        # The drive is younger than that, so the server has nothing to return to.
        before, note, after = yesterday(), ada.stderr(FAILED, "rewind", "--to", text), yesterday()
        assert f"{before}T{time}" in note or f"{after}T{time}" in note
        assert ada.run("search", "plan", "--before", text) == ""
        assert plan in ada.run("search", "plan", "--after", text)
    for text in "tomorrow", "tomorrow 18:00", "2 weeks":
        ada.run("link", plan, "--expires", text)
    for text in "yesterday", "2 weeks ago":
        ada.stderr(USAGE, "link", plan, "--expires", text)


def test_times_are_local_except_in_json(ada, plan):
    tokyo = {"TZ": "JST-9"}
    assert "is 2020-01-01T10:00:00.000+09:00" in ada.stderr(FAILED, "rewind", "--to", "2020-01-01 10:00", **tokyo)
    assert "is 2020-01-01T19:00:00.000+09:00" in ada.stderr(FAILED, "rewind", "--to", "2020-01-01T10:00:00Z", **tokyo)
    day = datetime.date.today() + datetime.timedelta(days=3)
    ada.run("link", plan, "--expires", f"{day} 10:30:30", **tokyo)
    assert f"expires {day} 10:30" in ada.run("links", **tokyo)
    assert f"{day}T01:30" in ada.run("links", "--json", **tokyo)
    assert "+09:00" in ada.run("stat", plan, **tokyo)

"""`holdfast locks`."""

from cli.shell import FAILED
from support.webdav import lock


def test_the_locks_in_a_folder_are_listed_and_broken(ada, notes, plan):
    lock(ada.api, plan)
    assert "locked" in ada.stderr(FAILED, "rm", plan)
    assert [(line["path"], line["user"]) for line in ada.json("locks", notes)] == [(plan, ada.name)]
    assert plan in ada.run("locks", notes, "--break")
    assert ada.run("locks", notes) == ""
    ada.run("rm", plan)

"""`holdfast jobs`, and the jobs of `mv` and `cp`."""

import pytest

from cli.shell import FAILED, NOT_FOUND
from support.cluster import unique, wait_for
from support.webdav import lock


@pytest.fixture
def team(cluster, ada):
    """The path of a team's drive in which ada is an editor."""
    name = unique("team")
    admin = cluster.add_user("--administrator", prefix="admin")
    admin.send("POST", "teams", {"name": name}, status=201)
    admin.send("PUT", f"teams/{name}/members/{ada.name}", {"role": "editor"}, status=None)
    ada.api.wait_at_every_edge("the edge knows the team", lambda api: api.send("GET", "teams")["teams"])
    return f"/{name}/"


def create(user, count):
    paths = [f"{user.name}/trip/{number}.bin" for number in range(count)]
    for start in range(0, count, 500):
        changes = [{"action": "put", "path": path, "size": 0} for path in paths[start:start + 500]]
        user.api.send("POST", "batch", {"changes": changes})
    return [f"/{path}" for path in paths]


@pytest.mark.parametrize("count", [120, pytest.param(2_000, marks=pytest.mark.long)])
def test_many_files_move_to_a_team_as_one_job_and_rewind_still_works(ada, team, count):
    paths = create(ada, count)
    time = ada.api.send("POST", "folders", {"path": f"{ada.name}/marker"}, status=201)["updated_at"]
    ada.run("mv", *paths, team, timeout=600)
    assert len(ada.json("ls", team)) == count and ada.json("ls", "trip") == []
    [job] = ada.json("jobs")
    assert (job["kind"], job["status"], job["items"]) == ("move", "finished", count)
    assert job["name"] == f"0.bin and {count - 1} more"
    ada.run("rewind", "--to", time, "--yes", timeout=600)
    assert len(ada.json("ls", "trip")) == count


def test_a_copy_replaces_files_beside_its_selection(ada, team):
    paths = create(ada, 3)
    ada.put(f"{team}1.bin", "old")
    ada.run("cp", *paths, team)
    assert [line["sizeBytes"] for line in ada.json("ls", team)] == [0, 0, 0]
    assert [job["name"] for job in ada.json("jobs")] == ["0.bin and 1 more"]


def test_many_named_files_are_copied_moved_and_deleted_around_a_locked_one(ada):
    paths = create(ada, 40)
    ada.put("other/0.bin", "last")
    ada.run("cp", *paths, "other/0.bin", "copies/")
    assert len(ada.json("ls", "copies")) == 40 and ada.run("cat", "copies/0.bin") == "last"
    lock(ada.api, paths[20][1:])
    assert "locked" in ada.stderr(FAILED, "mv", *paths, "moved/")
    assert len(ada.json("ls", "moved")) == 39 and len(ada.json("ls", "trip")) == 1
    assert "20.bin" in ada.stderr(NOT_FOUND, "rm", *(path.replace("/trip/", "/moved/") for path in paths))
    assert ada.json("ls", "moved") == []


def test_a_job_is_canceled(ada, team):
    # The copies share their chunks, but the move must hash 8 GiB, which leaves time to cancel.
    ada.put("trip/0.bin", "x" * (4 << 20))
    first = ada.api.send("GET", f"files?path={ada.name}/trip/0.bin")["id"]
    changes = [{"action": "copy", "id": first, "path": f"{ada.name}/trip/{number}.bin"} for number in range(1, 2_000)]
    for start in range(0, len(changes), 500):
        ada.api.send("POST", "batch", {"changes": changes[start:start + 500]})
    folder, target = (ada.api.send("GET", f"files?path={path}")["id"] for path in (f"{ada.name}/trip", team[1:-1]))
    job = ada.api.send("POST", "jobs", {"kind": "move", "items": [folder], "parent_id": target}, status=202)
    ada.run("jobs", "cancel", job["id"])
    wait_for("the job ends", lambda: ada.json("jobs")[0]["status"] != "running", seconds=60)
    listing = ada.run("jobs")
    assert "canceled" in listing and len(ada.json("ls", "trip")) == 2_000
    # If the job's edge was killed, the next one can't tell whether the copy is redundant.
    if "A partial copy may remain" not in listing:
        assert "The partial copy was removed" in listing and ada.json("ls", team) == []
    ada.stderr(NOT_FOUND, "jobs", "cancel", "123")

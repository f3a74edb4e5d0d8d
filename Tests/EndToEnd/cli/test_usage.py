"""`holdfast usage`."""

import csv
import re

import pytest

from cli.shell import USAGE
from support.cluster import unique, wait_for


def cells(table):
    return [re.split(r"  +", line) for line in table.splitlines()]


@pytest.mark.ci
def test_an_owner_gets_each_report_as_a_table_json_and_csv(ada):
    film, offer = f"{ada}/trip/film.mp4", f'{ada}/work/offer, "final".pdf'
    for path, text in (film, "a" * 90_000), (offer, "b" * 30_000), (offer, "c" * 20_000):
        ada.put(path, text)
    ada.run("link", film)
    # A group's first drive is counted when it gets its coverage, well before the first sampling.
    wait_for("the counts by type", lambda: ada.json("usage")[0]["complete"], 10)

    summary = cells(ada.run("usage"))
    assert all(row in summary for row in (["files", "110.0 kB"], ["trash", "0 B"], ["video", "1", "90.0 kB"]))
    assert ada.json("usage")[0]["days"][-1]["version_bytes"] == 30_000
    assert [row[-1] for row in cells(ada.run("usage", "--show", "files", "--limit", 1))] == ["PATH", film]
    for report, expected in {"files": [(film, 90_000), (offer, 20_000)], "versions": [(offer, 30_000)],
                             "folders": [(f"{ada}/trip", 90_000), (f"{ada}/work", 20_000)]}.items():
        for rows in ada.json("usage", "--show", report), csv.DictReader(ada.run("usage", "--show", report, "--csv").splitlines()):
            assert [(row["path"], int(row["bytes"])) for row in rows] == expected
    assert cells(ada.run("usage", "--show", "links"))[1] == ["0", "0", "-", film]


def test_teams_are_for_their_managers_and_the_cluster_for_administrators(new_shell, ada):
    root, team = new_shell("root", "--administrator"), unique("team")
    root.api.send("POST", "teams", {"name": team}, status=201)
    for member, role in (root, "manager"), (ada, "editor"):
        root.api.send("PUT", f"teams/{team}/members/{member}", {"role": role}, status=204)
        member.api.wait_at_every_edge("the member has the drive", lambda api: team in str(api.send("GET", "drives")))
    ada.put(f"{team}/plan.pdf", "a" * 40_000)

    assert [row["path"] for row in root.json("usage", team, "--show", "files")] == [f"{team}/plan.pdf"]
    for shell, arguments in (ada, [team]), (ada, ["--cluster"]), (ada, ["--cluster", "--csv"]), (root, [ada]):
        result = shell.attempt("usage", *arguments)
        assert result.returncode != 0 and result.stdout == "" and "error" in result.stderr, result

    # The cluster's totals are collected about once a minute.
    wait_for("the team's size", lambda: (team, 40_000) in [
        (row["name"], row["file_bytes"]) for row in root.json("usage", "--cluster", "--show", "teams")], 150)
    assert root.json("usage", "--cluster", team, "--show", "days")[-1]["file_bytes"] == 40_000
    assert {"cluster", "full", "active today"} <= {row[0] for row in cells(root.run("usage", "--cluster"))}


def test_options_that_would_be_ignored_are_errors(ada):
    for arguments, message in {
        "--show users": "expected one of: summary, days, types", "--cluster --show files": "summary, days, users, teams",
        "--csv --json": "can't be used", "--show files --days 3": "--days", "--limit 3": "--limit",
        "--days 367": "from 1 to 366", "--cluster bob --show users": "unexpected argument 'bob'",
    }.items():
        assert message in ada.stderr(USAGE, "usage", *arguments.split())

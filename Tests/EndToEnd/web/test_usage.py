"""The Storage page of a drive's managers, and the Usage page of administrators."""

import csv
import datetime
import random
import re

import pytest
from playwright.sync_api import expect

from support.cluster import unique, wait_for
from web.matrix import show
from web.visitor import DESKTOP, PHONE

# Traffic and the cluster's totals are collected about once a minute.
LAG_SECONDS = 150


def put(user, path, size, status=201):
    return user.send("PUT", f"content/{path}?parents=true", random.randbytes(size), status=status)


def card(visitor, name):
    return visitor.page.get_by_role("region", name=name, exact=True)


def items(visitor, name):
    return card(visitor, name).get_by_role("listitem")


def download_csv(visitor, name):
    path = visitor.download(visitor.button(f"Download “{name}” as CSV")).path()
    return list(csv.DictReader(path.read_text("utf-8-sig").splitlines()))


def test_an_owner_finds_what_takes_space_and_frees_it(cluster, user, sign_in):
    cluster.admin("user", "quota", user.name, "--quota", "10MB")
    put(user, f"{user.name}/trip/film.mp4", 900_000)
    put(user, f"{user.name}/work/offer, final.pdf", 300_000)
    put(user, f"{user.name}/work/offer, final.pdf", 200_000, status=200)
    wait_for("the counts by type", lambda: user.send("GET", f"drives/{user.name}/usage")["complete"], LAG_SECONDS)
    ada = sign_in(user)
    assert not any("charts.js" in request.url for request in ada.requests)
    ada.open("1.1 MB of 10 MB used")
    expect(card(ada, "Summary")).to_contain_text("300 KB Previous versions")
    expect(items(ada, "By type")).to_have_text(["Videos 1 file900 KB", "PDFs 1 file200 KB"])
    expect(items(ada, "Largest items")).to_contain_text(["film.mp4", "offer, final.pdf"])
    expect(ada.page.get_by_role("img", name=re.compile("^Storage over time.*Files 1.1 MB"))).to_be_visible()
    assert [(row["path"], row["bytes"]) for row in download_csv(ada, "Largest items")] == [
        (f"{user.name}/trip/film.mp4", "900000"), (f"{user.name}/work/offer, final.pdf", "200000")]
    assert download_csv(ada, "Storage over time")[-1]["file_bytes"] == "1100000"
    assert {row["type"]: row["bytes"] for row in download_csv(ada, "By type")}["video"] == "900000"
    ada.expect_accessible()

    ada.press("Folders")
    ada.press("Delete “trip”")
    expect(card(ada, "Summary")).to_contain_text(re.compile("200 KB of 10 MB used.*900 KB Trash"))
    expect(ada.link("trip")).to_be_hidden()
    ada.press("Empty trash")
    ada.press_in_dialog("Delete permanently")
    expect(card(ada, "Summary")).to_contain_text("0 B Trash")
    ada.press("Review")
    ada.page.get_by_role("button", name="Delete the version of “offer, final.pdf”").click()
    ada.press_in_dialog("Delete permanently")
    expect(ada.text("No large previous versions.")).to_be_visible()
    drive = user.send("GET", "me")["drive"]
    assert (drive["file_bytes"], drive["version_bytes"], drive["trash_bytes"]) == (200_000, 0, 0)

    ada.press("Folders")
    ada.open("work")
    expect(ada.page.get_by_role("row", name="offer, final.pdf")).to_be_visible()


def test_a_manager_empties_only_the_teams_trash_and_an_editor_gets_no_report(cluster, user, sign_in):
    manager, team = cluster.add_user("--administrator"), unique("team")
    manager.send("POST", "teams", {"name": team}, status=201)
    for member, role in (manager, "manager"), (user, "editor"):
        manager.send("PUT", f"teams/{team}/members/{member.name}", {"role": role}, status=204)
        member.wait_at_every_edge("the member has the drive", lambda client: team in str(client.send("GET", "drives")))
    for drive, size in (team, 50_000), (manager.name, 20_000):
        manager.send("DELETE", f"files/{put(manager, f'{drive}/old.zip', size)['id']}", status=None)

    bob = sign_in(manager, device=PHONE)
    bob.go("Storage")
    expect(card(bob, "Summary")).to_contain_text(re.compile("^0 B used.*20 KB Trash"))
    bob.field("Drive").select_option(team)
    expect(card(bob, "Summary")).to_contain_text("50 KB Trash")
    bob.press("Empty trash")
    bob.press_in_dialog("Delete permanently")
    expect(card(bob, "Summary")).to_contain_text("0 B Trash")
    assert manager.send("GET", "me")["drive"]["trash_bytes"] == 20_000
    bob.expect_accessible()

    ada = sign_in(user)
    show(ada, f"storage/{team}")
    expect(ada.text("Only a drive’s managers")).to_be_visible()


# The shared cluster's edges are killed before they have committed what they counted.
def test_views_downloads_and_traffic_reach_the_owner_and_the_administrator(own_cluster, sign_in, visit):
    user, administrator = own_cluster.add_user(), own_cluster.add_user("--administrator")
    file = put(user, f"{user.name}/secret plan.zip", 700_000)
    visitor = visit(user.send("POST", f"files/{file['id']}/links", {"label": "For the press"}, status=201)["url"])
    visitor.download(visitor.link("Download")).path()
    wait_for("the download", lambda: user.send("GET", f"drives/{user.name}/usage/links")["links"][0]["downloads"], LAG_SECONDS)
    wait_for("the traffic", lambda: any(day["uploaded_bytes"] and day["file_bytes"] for day in administrator.send(
        "GET", f"cluster/usage?account={user.name}")["days"]), LAG_SECONDS)

    ada = sign_in(user)
    ada.go("Storage")
    expect(items(ada, "Links")).to_have_text([re.compile("secret plan.zip.*For the press.*1 view 1 download")])

    admin = sign_in(administrator)
    admin.go("Admin console", "Usage")
    expect(card(admin, "Summary")).to_contain_text(re.compile("used.*(Full|forecast|ten years|isn’t growing)"))
    expect(admin.page.locator("canvas[width]")).to_have_count(3)
    assert {row["name"]: row["file_bytes"] for row in download_csv(admin, "Users and teams")}[user.name] == "700000"
    admin.expect_accessible()
    admin.press("Teams")
    expect(admin.button("By traffic")).to_be_hidden()
    admin.press("Users")
    expect(admin.button("By traffic")).to_be_visible()
    expect(items(admin, "Users and teams").first).to_contain_text("700 KB")
    first = items(admin, "Users and teams").first.get_by_role("link")
    name = first.inner_text()
    first.click()
    expect(card(admin, "Summary").get_by_role("heading")).to_have_text(name)
    show(admin, f"usage/{user.name}")
    expect(card(admin, "Summary")).to_contain_text("700 KB stored")
    expect(admin.text("secret plan")).to_have_count(0)


def history(count):
    """Routes that answer with `count` days up to 1 March 2026, which a new cluster can't have."""
    days = [{"date": str(datetime.date(2026, 3, 1) - datetime.timedelta(age)), "file_bytes": str(2**53 + 1),
             "version_bytes": 0, "trash_bytes": 0, "bucket_bytes": 0, "uploaded_bytes": 0, "downloaded_bytes": 0,
             "active_users": age} for age in reversed(range(count))]
    report = {"complete": True, "days": days, "capacity": {"used": 0, "free": 0, "growth_per_day": -5, "days_left": None}}
    return {re.compile(r"/v1/cluster/usage\b"): lambda route: route.fulfill(
        json={"accounts": [], "next_cursor": None} if "/accounts" in route.request.url else report)}


@pytest.mark.parametrize("count", [0, 1, 366])
def test_a_history_of_any_length_fits_a_phone_and_follows_the_theme(cluster, sign_in, count):
    admin = sign_in(cluster.add_user("--administrator"), routes=history(count),
                    device={**PHONE, "timezone_id": "America/Los_Angeles"})
    show(admin, "usage")
    expect(admin.text("Storage isn’t growing.")).to_be_visible()
    storage = card(admin, "Storage")
    if count == 0:
        expect(storage).to_contain_text("Nothing has been recorded yet.")
    else:
        canvas = storage.locator("canvas[width]")
        light = canvas.evaluate("canvas => canvas.toDataURL()")
        admin.page.emulate_media(color_scheme="dark")
        wait_for("the dark chart", lambda: canvas.evaluate("canvas => canvas.toDataURL()") != light)
        storage.get_by_text("Show as table").click()
        expect(storage.get_by_role("row")).to_have_count(count + 1)
        expect(storage.get_by_role("row").nth(1)).to_contain_text("Mar 1, 20269.0 PB")
    admin.expect_accessible()


def test_tables_replace_charts_that_cant_be_loaded(cluster, sign_in):
    admin = sign_in(cluster.add_user("--administrator"), device=DESKTOP, allow=["Failed to load"],
                    routes={**history(2), "**/charts.js*": lambda route: route.abort()})
    show(admin, "usage")
    expect(card(admin, "Active users").get_by_role("cell")).to_have_text(["0", "1"])

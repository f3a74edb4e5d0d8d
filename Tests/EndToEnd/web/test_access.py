"""Who has access, and sharing with an address that has no account."""

import pytest
from playwright.sync_api import expect

from support.cluster import unique


@pytest.mark.parametrize("place", [pytest.param("own", marks=pytest.mark.long), "share",
                                   pytest.param("team", marks=pytest.mark.long)])
def test_the_dialog_shows_the_link_of_a_folder_above_and_offers_one_to_an_outsider(cluster, user, sign_in, place):
    owner = user if place == "own" else cluster.add_user()
    drive = unique("team") if place == "team" else owner.name
    if place == "team":
        admin = cluster.add_user("--administrator", prefix="admin")
        admin.send("POST", "teams", {"name": drive}, status=201)
        for member in owner, user:
            admin.send("PUT", f"teams/{drive}/members/{member.name}", {"role": "manager"}, status=None)
    file = owner.send("PUT", f"content/{drive}/secret/trip/plan.txt?parents=true", b"plan", status=201)
    trip = f"files/{file['parent_id']}"
    if place == "share":
        owner.send("POST", f"{trip}/grants", {"username": user.name, "role": "manager"}, status=201)
        owner.send("POST", f"files/{owner.send('GET', trip)['parent_id']}/links", {}, status=201)
    owner.send("POST", f"{trip}/links", {}, status=201)
    ada = sign_in(user)
    ada.page.goto(f"{user.url}/ui/#/files/{file['parent_id']}")
    ada.menu_item("plan.txt", "Details").click()
    panel = ada.page.get_by_role("complementary", name="Details")
    expect(panel).to_contain_text("Anyone with the link can viewThrough “trip”")
    ada.press("Manage access")
    dialog = ada.page.get_by_role("dialog", name="Share “plan.txt”")
    expect(dialog).to_contain_text("Shared by a link to “trip”")
    expect(dialog).not_to_contain_text("secret")
    for view in dialog, panel:
        expect(view.get_by_text("Others may have access")).to_have_count(int(place == "share"))
    ada.expect_accessible()

    ada.press("Edit “Anyone with the link can view”")
    ada.pick(ada.button("Anyone with the link can view"), "Remove link")
    ada.press("Remove link")
    expect(dialog).to_contain_text("You have no link of your own" if place == "share" else "No link")

    ada.context.grant_permissions(["clipboard-read", "clipboard-write"])
    for _ in range(2):
        ada.share("eve@example.net", "Can view")
        ada.page.get_by_role("dialog", name="Share by link").get_by_role("button", name="Copy link").click()
        expect(ada.field("Add users or teams")).to_be_empty()
    (link,) = user.send("GET", f"files/{file['id']}/links")["links"]
    path = user.send("POST", f"files/{file['id']}/links/{link['id']}/reveal")["path"]
    assert ada.page.evaluate("navigator.clipboard.readText()").endswith(path)

    # Whoever else got Eve's link would lose access with her.
    expect(dialog).to_contain_text("Shared by a link below")
    ada.press("Create link")
    expect(ada.button("Copy link")).to_be_visible()
    assert sorted(link["label"] for link in user.send("GET", f"files/{file['id']}/links")["links"]) == ["", "For eve@example.net"]


def test_the_dialog_lists_who_has_access_through_a_team_of_the_user(cluster, user, sign_in):
    admin, bob, eve = cluster.add_user("--administrator", prefix="admin"), cluster.add_user(), cluster.add_user()
    own, foreign = unique("team"), unique("team")
    file = user.send("PUT", f"content/{user.name}/trip/plan.txt?parents=true", b"plan", status=201)
    for team, members in (own, [user, bob]), (foreign, [eve]):
        admin.send("POST", "teams", {"name": team}, status=201)
        for member in members:
            admin.send("PUT", f"teams/{team}/members/{member.name}", {"role": "manager"}, status=None)
        user.send("POST", f"files/{file['parent_id']}/grants", {"username": team, "role": "viewer"}, status=201)
    user.send("POST", f"files/{file['parent_id']}/links", {}, status=201)
    user.wait_at_every_edge("the edge knows the team", lambda api: api.send("GET", "teams")["teams"])
    ada = sign_in(user)
    ada.page.goto(f"{user.url}/ui/#/files/{file['parent_id']}")
    ada.open_sharing("plan.txt")
    dialog = ada.page.get_by_role("dialog")
    expect(dialog.locator(f'[data-name="{foreign}"]')).to_contain_text("From “trip”")
    dialog.get_by_text(f"2 members of {own}").click()
    expect(dialog.locator(".members li", has_text=bob.name)).to_contain_text("Can view")
    expect(dialog).not_to_contain_text(eve.name)
    ada.expect_accessible()

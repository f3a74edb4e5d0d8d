"""The links that Nextcloud's apps build for "Open in browser" and "Copy internal link"."""

import pytest
from playwright.sync_api import expect

from support.cluster import unique, wait_for
from support.webdav import home, propfind, share, top_level


@pytest.mark.parametrize("place", ["own", pytest.param("share", marks=pytest.mark.long),
                                   pytest.param("team", marks=pytest.mark.long)])
def test_an_internal_link_opens_after_sign_in_only_for_those_with_access(cluster, user, visit, place):
    colleague, stranger = cluster.add_user(), cluster.add_user()
    if place == "team":
        team, admin = unique("team"), cluster.add_user("--administrator", prefix="admin")
        admin.send("POST", "teams", {"name": team}, status=201)
        for member in user, colleague:
            admin.send("PUT", f"teams/{team}/members/{member.name}", {"role": "editor"}, status=204)
        folder = f"{team} (team)"
    else:
        owner, recipient = (user, colleague) if place == "own" else (colleague, user)
        owner.send("MKCOL", home(owner) + "trip", status=201)
        share(owner, "trip", recipient)
        folder = "trip" if place == "own" else f"trip ({owner.name})"
    wait_for("the folder is listed", lambda: folder in top_level(user))
    path = f"{home(user)}{folder}/plan.txt"
    user.send("PUT", path, b"Meet at noon", status=201)
    link = f"{user.url}/index.php/f/{propfind(user, path, 'oc:fileid')[path].text}"

    for reader in user, colleague:
        visitor = visit(link)
        visitor.submit_password(reader)
        expect(visitor.text("Meet at noon")).to_be_visible()

    visitor = visit(link, allow=["status of 404"])
    visitor.submit_password(stranger)
    expect(visitor.heading("Folder not found")).to_be_visible()
    assert not any(word in visitor.page.content() + visitor.page.url for word in ("plan.txt", user.name))

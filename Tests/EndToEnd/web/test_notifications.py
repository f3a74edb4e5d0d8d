"""What a recipient sees of a share, and addresses that work for everyone."""

import datetime

import pytest
from playwright.sync_api import expect

from web.visitor import PHONE

pytestmark = pytest.mark.ci


def test_a_recipient_is_notified_live_and_accepts_a_share(cluster, ada, sign_in):
    friend = cluster.add_user()
    bob = sign_in(friend)
    ada.open_sharing("trip")
    ada.share(friend.name, "Can view")
    expect(bob.page.get_by_role("group", name="Shared folders").get_by_role("link", name="trip")).to_be_visible()
    expect(bob.heading("Shared with you")).to_be_visible()
    bob.open("Notifications 1 unread")
    expect(bob.text("shared trip with you")).to_be_visible()
    bob.expect_accessible()
    assert friend.send("GET", "mounts")["mounts"] == []
    bob.press("Accept “trip”")
    expect(bob.text("Accepted “trip”")).to_be_visible()
    expect(bob.link("Notifications")).to_be_visible()
    assert len(friend.send("GET", "mounts")["mounts"]) == 1

    ada.pick(ada.role(friend.name), "Expiration")
    ada.field("Expiration date").fill(str(datetime.date.today() + datetime.timedelta(days=2)))
    ada.press("Save")
    expect(ada.text("Expires ")).to_be_visible()
    ada.key("Escape")
    expect(ada.page.get_by_role("img", name="Shared", exact=True)).to_be_visible()


@pytest.mark.long
def test_the_owners_address_works_for_a_recipient_who_must_sign_in_first(cluster, ada, user, visit):
    friend = cluster.add_user()
    trip = user.send("GET", f"files?path={user.name}/trip")["id"]
    user.send("POST", f"files/{trip}/grants", {"username": friend.name, "role": "viewer"}, status=201)
    ada.open("trip", "photos")
    expect(ada.link("beach 1.png")).to_be_visible()
    bob = visit(ada.page.url, device=PHONE)
    bob.submit_password(friend)
    expect(bob.link("beach 1.png")).to_be_visible()
    bob.expect_accessible()
    bob.page.get_by_role("navigation").get_by_role("button", name="More").click()
    bob.page.get_by_role("menuitem", name="Trash").click()
    expect(bob.heading("Trash is empty")).to_be_visible()


@pytest.mark.long
def test_copy_link_takes_one_click_and_reuses_its_link(ada, user, visit):
    ada.context.grant_permissions(["clipboard-read", "clipboard-write"])
    urls = set()
    for _ in range(2):
        ada.menu_item("trip", "Copy link").click()
        expect(ada.text("Link copied")).to_be_visible()
        urls.add(ada.page.evaluate("navigator.clipboard.readText()"))
        ada.press("Dismiss")
    (url,) = urls
    expect(ada.page.get_by_role("img", name="Shared by link")).to_be_visible()
    expect(visit(url).link("plan.txt")).to_be_visible()

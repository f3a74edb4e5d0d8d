"""The rules for links, the lists of links, and adding users from a CSV file."""

import pytest
from playwright.sync_api import expect

from support.cluster import unique


@pytest.fixture
def rules(cluster):
    """Changes the rules for links until the test ends."""
    yield lambda *values: cluster.admin("config", "set", "links", *values)
    cluster.admin("config", "unset", "links", "allow", "require_password", "max_lifetime")


def test_the_share_dialog_explains_the_rules_and_an_administrator_revokes_the_link(ada, user, admin, rules):
    rules("require_password=on", "max_lifetime=7")
    ada.open_sharing("trip")
    expect(ada.text("links need a password and expire at most 7 days")).to_be_visible()
    ada.press("Create link")
    ada.page.locator("input[name=password]").fill("open sesame")
    ada.key("Enter")
    expect(ada.text("Password required · Expires")).to_be_visible()
    expect(ada.page.get_by_role("switch", name="Require a password")).to_be_disabled()
    ada.press("Done")

    rules("allow=off")
    ada.open("Shared", "My links")
    expect(ada.page.get_by_role("row").filter(has_text="trip")).to_contain_text("has turned off public links")
    ada.expect_accessible()

    admin.open("Links")
    expect(admin.page.get_by_role("row").nth(1)).to_be_visible()
    admin.press("Revoke all")
    admin.press_in_dialog("Revoke")
    expect(admin.heading("No links")).to_be_visible(timeout=60_000)
    assert user.send("GET", "me/links")["links"] == []


def test_a_link_for_an_address_without_an_account_follows_the_rules(ada, user, rules):
    rules("allow=off")
    ada.context.grant_permissions(["clipboard-read", "clipboard-write"])
    ada.open_sharing("trip")
    ada.share("eve@example.net", "Can upload only")
    expect(ada.text("eve@example.net. An administrator has turned off public links")).to_be_visible()
    rules("allow=on", "require_password=on", "max_lifetime=7")
    ada.press("Done")
    expect(ada.field("Password")).to_have_attribute("required", "")
    ada.field("Password").fill("open sesame")
    ada.expect_accessible()
    ada.key("Enter")
    expect(ada.page.get_by_role("dialog")).to_have_count(0)
    (link,) = user.send("GET", "me/links")["links"]
    assert link["role"] == "uploader" and link["password"] and link["expires_at"]


def test_an_administrator_adds_users_from_a_file(admin, visit):
    name = unique("zoe")

    def check(text):
        admin.press("Import")
        admin.field("CSV file").set_input_files({"name": "users.csv", "mimeType": "text/csv", "buffer": text.encode()})
        admin.press("Check file")

    check(f"\ufeffusername;email\r\n{name};\r\nx;\r\n")
    expect(admin.text("Row 3 · Invalid")).to_be_visible()
    admin.key("Escape")
    check(f"\ufeffusername;display_name\r\n{name};Zoë\r\n")
    admin.press("Add users")
    expect(admin.text("Added 1 user.")).to_be_visible()
    admin.expect_accessible()
    invited = visit(admin.field(f"Invitation link for {name}").input_value())
    expect(invited.page.locator("input[type=password]").first).to_be_visible()

"""The administrators' Settings page."""

import pytest
from playwright.sync_api import expect

from support.cluster import Cluster


@pytest.mark.long
def test_a_test_saves_what_the_form_shows_and_says_what_is_wrong(tmp_path, sign_in):
    with Cluster(tmp_path, nodes=1, node_options=("--public-url", "https://files.example.org")) as cluster:
        admin = sign_in(cluster.add_user("--administrator"), allow=["status of 400", "WebSocket"])
        admin.go("Admin console", "Settings", "Email")
        admin.field("SMTP server").fill("localhost")
        admin.field("Password").fill("hunter2")
        admin.field("Recipient").fill("ada@example.org")
        admin.press("Save and test")
        expect(admin.field("Sender's address")).to_be_focused()
        admin.field("Sender's address").fill("files@example.org")
        admin.press("Save and test")
        expect(admin.text("holdfast config set network allow+=localhost:587")).to_be_visible()
        expect(admin.field("Password")).to_have_value("")
        expect(admin.field("Password")).to_have_attribute("placeholder", "Saved, and not shown again")
        admin.expect_accessible()

        admin.field("SMTP server").fill("127.0.0.1")
        admin.press("Save")
        expect(admin.text("Enter “Password” again")).to_be_visible()
        admin.text("Advanced").click()
        admin.open("Outbound connections")
        expect(admin.text("Only the operator can change this")).to_be_visible()
        expect(admin.button("Save")).to_have_count(0)
        admin.context.close()


def test_rare_sections_are_under_advanced(admin):
    admin.go("Admin console", "Settings")
    expect(admin.link("Email")).to_be_visible()
    titles = "Webhooks", "Object lock", "Bucket events", "Outbound connections"
    for title in titles:
        assert admin.link(title).is_hidden()
    admin.text("Advanced", exact=True).click()
    for title in titles:
        admin.open(title)
        expect(admin.link(title)).to_have_attribute("aria-current", "page")
    admin.open("Branding")
    expect(admin.field("Organization name")).to_be_visible()

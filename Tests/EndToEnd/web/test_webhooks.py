"""Webhooks in the web app."""

import pytest
from playwright.sync_api import expect
from standardwebhooks import Webhook

from support.cluster import Cluster, wait_for
from support.webhook_receiver import Receiver


@pytest.mark.long
def test_a_webhook_is_added_tested_enabled_and_revoked(tmp_path, visit):
    with Cluster(tmp_path / "cluster", nodes=1) as cluster, Receiver() as receiver, Receiver() as other:
        cluster.allow(receiver.address, other.address)
        user = cluster.add_user("--administrator")
        folder = user.send("PUT", f"content/{user.name}/other/a?parents=true", "x", status=201)["parent_id"]
        wait_for("the first webhook", lambda: "secret" in user.send(
            "POST", "webhooks", {"folder_id": folder, "url": other.url}, status=None))
        ada = visit(cluster.url()).sign_in(user)
        ada.go("Settings")
        ada.text("Advanced").click()
        ada.press("Add webhook")
        ada.press_in_dialog("Next")
        ada.field("URL").fill(receiver.url)
        ada.press_in_dialog("Create")
        secret = ada.field("Signing secret").input_value()
        ada.press_in_dialog("Done")
        ada.press(f"Test the webhook to {receiver.address}")
        expect(ada.text("The receiver responded with status 204")).to_be_visible()
        Webhook(secret).verify(receiver.requests[0].body, receiver.requests[0].headers)

        receiver.status = 410
        user.send("PUT", f"content/{user.name}/a", "x", status=201)
        ada.page.goto(cluster.url() + "/ui/#/notifications")
        ada.link("webhook").click()
        ada.press(f"Deliveries to {receiver.address}")
        expect(ada.page.get_by_role("dialog").get_by_role("listitem")).to_have_count(2)
        ada.expect_accessible()
        ada.key("Escape")
        receiver.status = 204
        ada.press(f"Enable the webhook to {receiver.address}")
        expect(ada.text("· Active")).to_have_count(2)

        ada.go("Admin console", "Settings", "Email")
        ada.text("Advanced").click()
        ada.open("Webhooks")
        expect(ada.text("Users have 2 webhooks.")).to_be_visible()
        ada.press(f"Delete the webhook to {receiver.address}")
        ada.press_in_dialog("Delete webhook")
        expect(ada.text("Users have 1 webhook.")).to_be_visible()
        ada.page.close()

"""The page for buckets."""

from playwright.sync_api import expect

from support.cluster import unique


def test_a_bucket_gets_a_key_an_expiry_and_public_access(admin):
    name = unique("app")
    admin.go("Settings")
    admin.text("Advanced").click()
    admin.link("Buckets").click()
    admin.press("Create bucket")
    admin.field("Name").fill(name)
    admin.press_in_dialog("Create")
    card = admin.page.get_by_role("region", name=name)
    expect(card).to_contain_text("Private")

    admin.press("Create key")
    admin.page.get_by_role("dialog").get_by_role("combobox").select_option("read")
    admin.field("Prefix").fill("logs/")
    admin.field("Days until it expires").fill("7")
    admin.press_in_dialog("Create")
    admin.press_in_dialog("Done")
    expect(card).to_contain_text(f"Read only: {name}/logs/* · Expires")

    admin.press("Set expiry")
    admin.field("Days after upload").fill("30")
    admin.press_in_dialog("Set expiry")
    expect(card).to_contain_text("Delete after 30 days")

    for state in "public", "private":
        admin.press(f"Make {state}")
        admin.press_in_dialog(f"Make {state}")
        expect(card).to_contain_text(state.title())
    admin.expect_accessible()
    admin.press(f"Remove the expiry of {name}/")
    expect(card).not_to_contain_text("Delete after")

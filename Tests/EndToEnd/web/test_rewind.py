"""Rewinding a folder."""

from playwright.sync_api import expect


def test_previews_rewinds_and_undoes(user, sign_in):
    user.send("PUT", f"content/{user.name}/ransom.txt", b"pay", status=201)
    ada = sign_in(user)
    ada.press("Rewind this folder")
    ada.page.get_by_role("combobox", name="Rewind to just before").select_option(index=1)
    expect(ada.text("1 item will be moved to trash")).to_be_visible()
    ada.expect_accessible()
    ada.press_in_dialog("Rewind")
    expect(ada.link("ransom.txt")).to_be_hidden()
    ada.press("Undo")
    expect(ada.text("1 item will be restored")).to_be_visible()
    user.send("GET", f"content/{user.name}/ransom.txt", status=404)
    ada.press_in_dialog("Rewind")
    expect(ada.link("ransom.txt")).to_be_visible()

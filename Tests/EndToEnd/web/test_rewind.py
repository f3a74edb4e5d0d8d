"""Rewinding a folder."""

from playwright.sync_api import expect


def test_previews_rewinds_and_undoes(user, sign_in):
    user.send("PUT", f"content/{user.name}/ransom.txt", b"pay", status=201)
    ada = sign_in(user)
    ada.pick("More", "Rewind this folder")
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


def test_a_partial_restore_of_a_mass_deletion_says_so(user, sign_in):
    time = "2026-01-01T00:00:00Z"
    deletion = {"drive": user.name, "items": 10_000, "since": time, "until": time, "deleted_by": [user.name]}
    ada = sign_in(user, routes={
        "**/mass-deletions": lambda route: route.fulfill(json={"deletions": [deletion]}),
        "**/trash/restore": lambda route: route.fulfill(json={"restored": 10_000, "failed": 0, "truncated": True})})
    ada.press("Restore all")
    expect(ada.text("Restored 10,000 items. Check the trash for more")).to_be_visible()

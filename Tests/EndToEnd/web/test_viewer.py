"""The viewer, the editor, and connecting a device."""

import pytest
from playwright.sync_api import expect

pytestmark = pytest.mark.ci


def edit(ada, text):
    ada.open("trip", "plan.txt")
    ada.press("Edit")
    ada.field("Text").fill(text)


def save(ada):
    ada.key("Control+s")
    expect(ada.text("Saved", exact=True)).to_be_visible()


def test_saving_over_another_change_keeps_both_texts(ada, user):
    ada.allow.append("412")
    edit(ada, "mine\n")
    user.send("PUT", f"content/{user.name}/trip/plan.txt", b"theirs\n")
    ada.expect_accessible()
    ada.key("Escape")
    ada.page.get_by_role("dialog", name="Save your changes?").get_by_role("button", name="Save", exact=True).click()
    ada.press("Keep both")
    ada.field("Name").press("Enter")
    expect(ada.field("Text")).to_have_count(0)
    assert [user.send("GET", f"content/{user.name}/trip/{name}") for name in ("plan.txt", "plan (conflicted copy).txt")] \
        == [b"theirs\n", b"mine\n"]


@pytest.mark.long
def test_saving_keeps_the_encoding_and_follows_a_rename_and_survives_a_deletion(ada, user):
    ada.allow += ["412", "404"]
    file = user.send("PUT", f"content/{user.name}/trip/plan.txt?executable=true", b"\x80\r\n")
    edit(ada, "€\né\n")
    user.send("PATCH", f"files/{file['id']}", {"name": "renamed.txt"})
    save(ada)
    assert user.send("GET", f"content/{file['id']}") == b"\x80\r\n\xe9\r\n"
    assert user.send("GET", f"files/{file['id']}")["executable"]
    user.send("DELETE", f"files/{file['id']}", status=None)
    ada.field("Text").fill("last")
    ada.key("Control+s")
    ada.press("Save a copy")
    ada.field("Name").press("Enter")
    expect(ada.text("Saved", exact=True)).to_be_visible()
    assert user.send("GET", f"content/{user.name}/renamed (conflicted copy).txt") == b"last"


@pytest.mark.long
def test_a_corrected_encoding_is_kept_until_the_file_is_converted(ada, user):
    path = f"content/{user.name}/trip/plan.txt"
    user.send("PUT", f"{path}?encoding=windows-1252", "мир\r\nдом\n".encode("koi8-r"))
    ada.open("trip", "plan.txt")
    expect(ada.text("ÍÉÒ")).to_be_visible()
    ada.page.get_by_role("combobox", name="Encoding").select_option("koi8-r")
    expect(ada.text("мир")).to_be_visible()
    ada.expect_accessible()
    ada.press("Edit")
    ada.field("Text").fill("мир\nдома\n")
    save(ada)
    assert user.send("GET", path) == "мир\r\nдома\n".encode("koi8-r")
    ada.press("Convert to UTF-8")
    ada.press("Cancel")
    expect(ada.page.locator(".editor .status")).to_have_text("")
    ada.field("Text").fill("мир\nдома →\n")
    ada.key("Control+s")
    ada.press("Save as UTF-8")
    expect(ada.text("Saved", exact=True)).to_be_visible()
    assert user.send("GET", path) == "мир\r\nдома →\n".encode()


@pytest.mark.long
def test_nothing_is_typed_or_saved_while_the_editor_changes_the_encoding(ada, user):
    path = f"content/{user.name}/trip/plan.txt"
    user.send("PUT", f"{path}?encoding=windows-1252", "мир".encode("koi8-r"))
    ada.open("trip", "plan.txt")
    ada.press("Edit")
    expect(ada.field("Text")).to_have_value("ÍÉÒ")
    held = []
    ada.page.route("**/encoding?encoding=koi8-r", lambda route: held.append(route))
    editor = ada.page.get_by_role("dialog", name="Editor")
    with ada.page.expect_request("**/encoding?encoding=koi8-r"):
        editor.get_by_role("combobox", name="Encoding").select_option("koi8-r")
    expect(ada.field("Text")).not_to_be_editable()
    ada.press("Convert to UTF-8")
    expect(ada.text("Save as UTF-8?")).to_be_hidden()
    held[0].continue_()
    expect(ada.field("Text")).to_have_value("мир")
    expect(ada.field("Text")).to_be_editable()


@pytest.mark.long
def test_a_markdown_file_is_created_and_text_opens_whatever_its_name(ada, user):
    ada.use_menu("More", "New Markdown file")
    ada.press("Create")
    for text in ("draft", "# Hello"):
        ada.field("Text").fill(text)
        save(ada)
    ada.press("Preview")
    expect(ada.heading("Hello")).to_be_visible()
    ada.expect_accessible()
    ada.press("Close")
    assert user.send("GET", f"content/{user.name}/Untitled.md") == b"# Hello"
    for name, content, shown in (("a.xyz123", b"plain", "plain"), ("b.m3u", b"a song", "a song"),
                                 ("c.bin", b"\0\1", "No preview available")):
        user.send("PUT", f"content/{user.name}/{name}", content, status=201)
        ada.open(name)
        expect(ada.text(shown, exact=True)).to_be_visible()
        ada.key("Escape")


@pytest.mark.long
def test_the_app_is_installable_and_explains_how_to_connect_a_phone(ada, user):
    devtools = ada.context.new_cdp_session(ada.page)
    errors = devtools.send("Page.getInstallabilityErrors")["installabilityErrors"]
    assert {error["errorId"] for error in errors} <= {"in-incognito"}
    ada.go("Settings")
    ada.press("Connect a device")
    ada.page.get_by_role("combobox", name="Device").select_option("Android")
    expect(ada.link("Nextcloud app")).to_be_visible()
    expect(ada.field("Server address")).to_have_value(user.url)
    expect(ada.page.get_by_role("img", name="QR code")).to_be_visible()
    ada.expect_accessible()

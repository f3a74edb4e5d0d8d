"""The viewer, the editor, and connecting a device."""

import pytest
from playwright.sync_api import expect

pytestmark = pytest.mark.ci


def edit(ada, text):
    ada.open("trip", "plan.txt")
    ada.press("Edit")
    ada.replace_text(text)


def save(ada):
    ada.key("Control+s")
    ada.expect_saved()


def test_closing_the_editor_saves_the_text(ada, user):
    edit(ada, "mine\n")
    ada.expect_accessible()
    ada.key("Escape")
    expect(ada.field("Text")).to_have_count(0)
    assert user.send("GET", f"content/{user.name}/trip/plan.txt") == b"mine\n"
    expect(ada.text("mine", exact=True)).to_be_visible()


@pytest.mark.long
def test_saving_keeps_the_encoding_and_follows_a_rename_and_survives_a_deletion(ada, user):
    ada.allow += ["412", "404"]
    file = user.send("PUT", f"content/{user.name}/trip/plan.txt?executable=true", b"\x80\r\n")
    edit(ada, "€\né\n")
    user.send("PATCH", f"files/{file['id']}", {"name": "renamed.txt"})
    save(ada)
    assert user.send("GET", f"content/{file['id']}") == b"\x80\r\n\xe9\r\n"
    assert user.send("GET", f"files/{file['id']}")["executable"]
    ada.allow += ["net::ERR_", "WebSocket"]
    ada.context.set_offline(True)
    ada.replace_text("last")
    user.send("DELETE", f"files/{file['id']}", status=None)
    ada.context.set_offline(False)
    ada.press("Save a copy")
    name = ada.text("Saved as “").inner_text().split("“")[1].rstrip("”")
    assert user.send("GET", f"content/{user.name}/trip/{name}") == b"last"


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
    ada.replace_text("мир\nдома\n")
    save(ada)
    assert user.send("GET", path) == "мир\r\nдома\n".encode("koi8-r")
    ada.press("Convert to UTF-8")
    ada.press("Cancel")
    assert user.send("GET", path) == "мир\r\nдома\n".encode("koi8-r")
    ada.replace_text("мир\nдома →\n")
    ada.key("Control+s")
    ada.press("Save as UTF-8")
    ada.press("Convert")
    ada.expect_saved()
    assert user.send("GET", path) == "мир\r\nдома →\n".encode()


@pytest.mark.long
def test_nothing_is_typed_or_saved_while_the_editor_changes_the_encoding(ada, user):
    path = f"content/{user.name}/trip/plan.txt"
    user.send("PUT", f"{path}?encoding=windows-1252", "мир".encode("koi8-r"))
    ada.open("trip", "plan.txt")
    ada.press("Edit")
    ada.expect_text("ÍÉÒ")
    held = []
    ada.page.route("**/v1/batch", lambda route: held.append(route))
    editor = ada.page.get_by_role("dialog", name="Editor")
    with ada.page.expect_request("**/v1/batch"):
        editor.get_by_role("combobox", name="Encoding").select_option("koi8-r")
    expect(ada.field("Text")).to_have_attribute("aria-readonly", "true")
    ada.field("Text").press("x")
    ada.press("Convert to UTF-8")
    expect(ada.text("Save as UTF-8?")).to_be_hidden()
    held[0].continue_()
    ada.expect_text("мир")
    expect(ada.field("Text")).to_have_attribute("aria-readonly", "false")


@pytest.mark.long
def test_a_markdown_file_is_created_and_text_opens_whatever_its_name(ada, user):
    ada.use_menu("More", "New Markdown file")
    ada.press("Create")
    for text in ("draft", "# Hello"):
        ada.replace_text(text)
        save(ada)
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

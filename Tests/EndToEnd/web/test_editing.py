"""Several users edit one file at once. The proxy spreads their connections over the edges."""

import time

import pytest
from playwright.sync_api import expect

from cli.shell import Shell
from support.cluster import wait_for
from web.editing import EXPECTED_ERRORS, go_to_line_end, start_editing, write
from web.visitor import PHONE


@pytest.mark.ci
def test_editors_see_each_other_and_undo_only_their_own_changes(shared_file):
    file = shared_file(b"# Plan\n\n", "plan.md")
    ada, bob = file.edit_together(0, 1)
    go_to_line_end(ada, 0)
    ada.page.keyboard.insert_text(" A")
    go_to_line_end(bob, 2)
    write(bob, "pack")
    bob.key("Shift+Home")
    expect(ada.page.locator(".remote-cursor")).to_have_text(bob.user.name)
    expect(ada.page.locator(".remote-selection")).to_have_text("pack")
    expect(bob.page.get_by_role("region", name="Preview").get_by_role("heading")).to_have_text("Plan A")
    ada.expect_accessible()
    ada.key("Control+z")
    ada.key("Control+z")
    file.expect_everywhere("# Plan\n\npack", ada, bob)
    ada.press("Redo")
    file.expect_everywhere("# Plan A\n\npack", ada, bob)
    bob.key("Escape")
    expect(ada.page.locator(".remote-cursor")).to_have_count(0)


def test_a_visitor_edits_right_to_left_text_on_a_dark_phone(shared_file, visit):
    file = shared_file("שלום\n".encode(), "plan.md")
    url = file.owner.send("POST", f"files/{file.folder}/links", {"role": "editor"}, status=201)["url"]
    ada = file.edit(0)
    guest = visit(url, device=PHONE | {"color_scheme": "dark"}, allow=EXPECTED_ERRORS)
    guest.open("plan.md")
    start_editing(guest)
    guest.key("Control+End")
    write(guest, "עולם")
    expect(ada.page.locator(".remote-cursor")).to_have_text("Visitor")
    file.expect_everywhere("שלום\nעולם", ada, guest)
    expect(guest.page.locator(".CodeMirror-line").first).to_have_css("direction", "rtl")
    guest.press("Preview")
    guest.expect_accessible()

    url = file.owner.send("POST", f"files/{file.folder}/links", {}, status=201)["url"]
    reader = visit(url)
    reader.open("plan.md")
    expect(reader.text("עולם")).to_be_visible()
    expect(reader.button("Edit")).to_have_count(0)


def test_a_link_to_one_file_offers_to_download_and_to_edit_it(shared_file, visit):
    file = shared_file(b"# Plan", "plan.md")
    guest = visit(file.owner.send("POST", f"files/{file.id}/links", {"role": "editor"}, status=201)["url"], allow=EXPECTED_ERRORS)
    expect(guest.button("Edit")).to_be_visible()
    assert guest.download(guest.page.get_by_role("link", name="Download")).path().read_bytes() == b"# Plan"
    start_editing(guest)
    expect(guest.page.locator(".editor > header h2")).to_have_text("plan.md")
    guest.key("End")
    write(guest, " B")
    expect(guest.page.get_by_role("region", name="Preview").get_by_role("heading")).to_have_text("Plan B")
    file.expect_everywhere("# Plan B", guest)


def test_two_who_open_at_the_same_instant_have_the_text_once(shared_file):
    file = shared_file(b"one\ntwo")
    editors, held = [file.view(edge) for edge in (0, 1)], []
    # Neither gets the file until both have asked for it, so neither can start from the other's state.
    for editor in editors:
        editor.page.route("**/text", lambda route: held.append((route, route.fetch())), times=1)
        editor.press("Edit")
    wait_for("both requests", lambda: [editor.page.title() for editor in editors] and len(held) == 2)
    for route, response in held:
        route.fulfill(response=response)
    for line, editor in enumerate(editors):
        expect(editor.field("Text")).to_be_focused()
        go_to_line_end(editor, line)
        write(editor, str(line))
    file.expect_everywhere("one0\ntwo1", *editors)


def test_emoji_and_an_input_method_survive_changes_in_the_same_line(shared_file):
    file = shared_file("😀👩‍👩‍👧".encode())
    ada, bob = file.edit_together(0, 1)
    ada.key("End")
    devtools = ada.context.new_cdp_session(ada.page)
    for step, emoji in ("に", "🎉"), ("にほ", "🇯🇵"), ("にほん", "👍🏽"):
        devtools.send("Input.imeSetComposition", {"text": step, "selectionStart": len(step), "selectionEnd": len(step)})
        bob.page.keyboard.insert_text(emoji)
        bob.expect_saved()
    ada.page.keyboard.insert_text("日本")
    bob.key("Delete")
    file.expect_everywhere("🎉🇯🇵👍🏽👩‍👩‍👧日本", ada, bob)


@pytest.mark.parametrize(("encoding", "mark"), [("cp1251", b""), ("utf-8", b"\xef\xbb\xbf"), ("utf-16-le", b"\xff\xfe")])
def test_untouched_bytes_and_line_ends_stay(shared_file, encoding, mark):
    lines = "Привет, как твои дела?\r\nСегодня хорошая погода{}\nи\u00a0мы идём гулять \t\r\nконец{}"
    file = shared_file(mark + lines.format("", "").encode(encoding))
    ada, bob = file.edit_together(0, 1)
    go_to_line_end(ada, 1)
    write(ada, ", да")
    go_to_line_end(bob, 3)
    write(bob, "\nещё")
    expected = lines.format(", да", "\r\nещё")
    file.expect_everywhere(expected.replace("\r", ""), ada, bob, content=mark + expected.encode(encoding))


def test_many_saves_make_few_versions(shared_file):
    file = shared_file(b"before")
    editors = file.edit_together(0, 1)
    for number in range(8):
        editor = editors[number % 2]
        editor.key("Control+End")
        write(editor, str(number))
        editor.key("Control+s")
        file.expect_everywhere("before" + "01234567"[:number + 1], *editors)
    versions = file.owner.send("GET", f"files/{file.id}/versions")["versions"]
    assert 1 <= len(versions) <= 2
    assert b"before" in [file.owner.send("GET", f"content/{file.id}?version_id={old['version_id']}") for old in versions]


def test_a_change_by_sync_is_merged_or_kept_as_a_copy(shared_file, cluster, tmp_path):
    file = shared_file(b"one\ntwo\nthree\n")
    laptop = Shell(cluster, tmp_path, file.owner.name, file.owner.password)
    laptop.login(cluster.url())
    (tmp_path / "notes").mkdir()
    laptop.run("sync", "notes", "notes", "--once")
    ada, bob = file.edit_together(0, 1)
    # Their saves are held back, so that sync writes while both have the same unsaved text.
    for line, editor in enumerate((ada, bob)):
        editor.page.route("**/text?*", lambda route: route.abort())
        go_to_line_end(editor, line)
        write(editor, f" edit{line}")
    ada.expect_text("one edit0\ntwo edit1\nthree\n")
    (tmp_path / "notes/plan.txt").write_text("one\ntwo\nthree\nsynced\n")
    laptop.run("sync", "notes", "notes", "--once")
    for editor in ada, bob:
        editor.page.unroute("**/text?*")
    for editor in ada, bob:
        wait_for("the synced line", lambda: "synced" in editor.edited_text, seconds=60)
        editor.expect_saved()
    everything = b"".join(file.folder_contents.values())
    assert [everything.count(word) for word in (b"edit0", b"edit1", b"synced")] == [1, 1, 1]
    ada.expect_text(file.content.decode())
    bob.expect_text(file.content.decode())


def test_a_removed_editor_stops_seeing_and_sending_within_a_second(shared_file):
    file = shared_file(b"")
    ada, eve = file.edit_together(0, 1)
    eve.allow += ["403", "404"]
    write(eve, "allowed ")
    file.expect_everywhere("allowed ", ada, eve)
    file.owner.send("DELETE", f"files/{file.folder}/grants/{eve.user.name}", status=204)
    time.sleep(1)  # The promised time.
    write(eve, "forbidden")
    ada.key("End")
    write(ada, "secret")
    file.expect_everywhere("allowed secret", ada)
    expect(eve.text("You can no longer edit this file")).to_be_visible()
    assert "secret" not in eve.edited_text
    expect(ada.page.locator(".editor .names")).to_be_empty()


def type_without_saving(file):
    ada = file.edit(0)
    ada.page.route("**/text?*", lambda route: route.abort())
    write(ada, "draft ")
    expect(ada.text("Your changes are kept in this browser")).to_be_visible()
    return ada


def test_unsaved_text_survives_a_reload(shared_file):
    file = shared_file(b"text")
    ada = type_without_saving(file)
    ada.page.on("dialog", lambda dialog: dialog.accept())
    ada.page.reload()
    ada.page.unroute("**/text?*")
    start_editing(ada)
    file.expect_everywhere("draft text", ada)


def test_a_draft_from_before_a_share_is_not_copied_into_it(shared_file):
    file = shared_file(b"offer\nlowest price")
    ada = file.edit(0, file.owner)
    ada.page.route("**/text?*", lambda route: route.abort())
    write(ada, "my ")
    expect(ada.text("Your changes are kept in this browser")).to_be_visible()
    ada.page.on("dialog", lambda dialog: dialog.accept())
    ada.page.reload()
    ada.page.unroute("**/text?*")
    file.owner.send("PUT", f"content/{file.id}", b"offer")
    file.invite()
    ada.allow.append("status of 409")
    ada.press("Edit")
    expect(ada.text("could show others text that was removed")).to_be_visible()
    assert file.folder_contents == {"plan.txt": b"offer"}
    ada.expect_accessible()
    ada.press("Save to my files")
    expect(ada.text("Saved as")).to_be_visible()
    [copy] = [item for item in file.owner.send("GET", f"files/{file.owner.name}:1/children")["files"] if item["kind"] == "file"]
    assert file.owner.send("GET", f"content/{copy['id']}") == b"my offer\nlowest price"


def test_a_draft_becomes_a_copy_if_everyone_could_read_its_text(shared_file):
    file = shared_file(b"text")
    ada = type_without_saving(file)
    ada.page.on("dialog", lambda dialog: dialog.accept())
    ada.page.reload()
    ada.page.unroute("**/text?*")
    # An open editor would merge this.
    file.owner.send("PUT", f"content/{file.id}", b"other")
    ada.press("Edit")
    expect(ada.text("It is in “plan (conflicted copy")).to_be_visible()
    assert sorted(file.folder_contents.values()) == [b"draft text", b"other"]


def test_a_visitor_stays_with_a_file_whose_name_another_takes(shared_file, visit):
    file = shared_file(b"old")
    ada = file.edit(0)
    url = file.owner.send("POST", f"files/{file.folder}/links", {"role": "editor"}, status=201)["url"]
    guest = visit(url, allow=EXPECTED_ERRORS)
    guest.open("plan.txt")
    start_editing(guest)
    file.owner.send("PATCH", f"files/{file.id}", {"name": "2026.txt"})
    file.owner.send("PUT", f"content/{file.folder}/plan.txt", b"new", status=201)
    write(guest, "the ")
    guest.key("Control+s")
    for editor in guest, ada:
        editor.expect_text("the old")
        editor.expect_saved()
    assert file.folder_contents == {"2026.txt": b"the old", "plan.txt": b"new"}


def test_signing_out_offers_unsaved_text_and_then_removes_it(shared_file):
    file = shared_file(b"text")
    ada = type_without_saving(file)
    ada.key("Escape")
    ada.press("Keep")
    expect(ada.field("Text")).to_have_count(0)
    ada.press("Close")
    ada.go("Sign out")
    assert ada.download(ada.button("Download plan.txt")).path().read_bytes() == b"draft text"
    ada.press_in_dialog("Sign out")
    ada.submit_password(ada.user)
    ada.go("My files", "notes", "plan.txt")
    start_editing(ada)
    file.expect_everywhere("text", ada)

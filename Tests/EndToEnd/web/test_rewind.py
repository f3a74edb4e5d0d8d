"""Rewinding a folder."""

from playwright.sync_api import expect

from support.cluster import Client


def test_previews_rewinds_and_undoes(user, sign_in):
    user.send("PUT", f"content/{user.name}/ransom.txt", b"pay", status=201)
    ada = sign_in(user)
    ada.use_menu("More", "Rewind this folder")
    ada.page.get_by_role("radio", name="added “ransom.txt”").check()
    expect(ada.text("1 item will be moved to trash")).to_be_visible()
    ada.expect_accessible()
    ada.press_in_dialog("Rewind")
    expect(ada.link("ransom.txt")).to_be_hidden()
    ada.press("Undo")
    expect(ada.text("1 item will be restored")).to_be_visible()
    user.send("GET", f"content/{user.name}/ransom.txt", status=404)
    ada.press_in_dialog("Rewind")
    expect(ada.link("ransom.txt")).to_be_visible()


def test_the_owner_is_warned_of_another_users_device_and_rewinds_to_just_before(cluster, user, sign_in):
    friend = cluster.add_user()
    user.put_files(user.name, {f"work/{number}": b"good" for number in range(24)})
    folder = user.send("GET", f"files?path={user.name}/work")["id"]
    user.send("POST", f"files/{folder}/grants", {"username": friend.name, "role": "editor"}, status=201)
    login = {"username": friend.name, "password": friend.password, "label": "Studio laptop"}
    laptop = Client(cluster, Client(cluster).send("POST", "sessions", login, status=201)["token"])
    laptop.put_files(folder, {str(number): b"bad" for number in range(24)})

    ada = sign_in(user)
    expect(ada.alert.filter(has_text="24 files were rewritten")).to_contain_text(f"{friend.name} · Studio laptop")
    ada.expect_accessible()
    ada.press("Preview rewind")
    expect(ada.text(f"{friend.name} edited 24 items")).to_contain_text("Studio laptop")
    expect(ada.text("24 items will be set to an earlier version")).to_be_visible()
    ada.press_in_dialog("Rewind")
    expect(ada.text("24 files were rewritten")).to_be_hidden()
    assert user.send("GET", f"files/{folder}")["size"] == 24 * len(b"good")

"""Search, favorites and the details panel."""

from urllib.parse import parse_qs

import pytest
from playwright.sync_api import expect

from support.cluster import wait_for
from web.visitor import PHONE

pytestmark = pytest.mark.long

BLANK_PDF = (b"%PDF-1.4\n1 0 obj<</Type/Catalog/Pages 2 0 R>>endobj\n2 0 obj<</Type/Pages/Kids[3 0 R]/Count 1>>endobj\n"
             b"3 0 obj<</Type/Page/Parent 2 0 R/MediaBox[0 0 99 99]>>endobj\ntrailer<</Root 1 0 R>>\n%%EOF\n")


def test_words_match_along_a_path_but_not_above_a_share(user, cluster, sign_in):
    friend = cluster.add_user()
    friend.put_files(friend.name, {"Secret/Taxes/2024/Return.txt": b"x"})
    folder = friend.send("GET", f"files?path={friend.name}/Secret/Taxes")["id"]
    friend.send("POST", f"files/{folder}/grants", {"username": user.name, "role": "viewer"}, status=201)
    wait_for("the share", lambda: user.send("GET", "shares/with-me")["shares"])
    user.send("PATCH", f"shares/with-me/{folder}", {"state": "accepted"}, status=204)
    ada = sign_in(user)
    expect(ada.link("Taxes").first).to_be_visible()
    ada.page.evaluate("location.hash = '#/search/taxes 2024'")
    expect(ada.link("Return.txt")).to_be_visible()
    ada.expect_accessible()
    ada.page.evaluate("location.hash = '#/search/secret 2024'")
    expect(ada.heading("No results")).to_be_visible()


def test_enter_searches_shares_too_and_filters_survive_a_reload(ada, user, cluster):
    friend = cluster.add_user()
    file = friend.send("PUT", f"content/{friend.name}/beach rules.pdf", BLANK_PDF, status=201)
    friend.send("POST", f"files/{file['id']}/grants", {"username": user.name, "role": "viewer"}, status=201)
    ada.open("Shared")
    expect(ada.link("beach rules.pdf").first).to_be_visible()
    user.send("PATCH", f"shares/with-me/{file['id']}", {"state": "accepted"}, status=204)
    ada.go("My files")
    ada.field("Search files").fill("BEACH")
    ada.key("Enter")
    expect(ada.link("beach 1.png")).to_be_visible()
    ada.field("Type").select_option("PDFs")
    expect(ada.text("1 result", exact=True)).to_be_visible()
    ada.page.reload()
    expect(ada.field("Type")).to_have_value("pdf")
    expect(ada.page.get_by_role("grid").get_by_role("link", name="beach rules.pdf")).to_be_visible()
    ada.expect_accessible()
    ada.field("Modified").select_option("Last year")
    expect(ada.heading("No results")).to_be_visible()


def test_a_favorite_is_marked_and_listed_and_has_details(ada, user):
    user.send("PUT", f"content/{user.name}/trip/plan.txt", b"three", status=200)
    ada.open("trip")
    ada.menu_item("plan.txt", "Star").click()
    expect(ada.page.get_by_role("img", name="Starred")).to_have_count(1)
    ada.go("Starred")
    expect(ada.heading("Starred")).to_be_visible()
    ada.menu_item("plan.txt", "Details").click()
    for text in "5 B", "Restore", f"Edited by {user.name}":
        expect(ada.page.get_by_role("complementary", name="Details")).to_contain_text(text)
    ada.expect_accessible()
    ada.key("Escape")
    ada.menu_item("plan.txt", "Unstar").click()
    expect(ada.heading("Nothing starred yet")).to_be_visible()


def test_details_show_a_link_on_an_ancestor_but_not_a_file_request(ada, user):
    for path, role in ("trip", "viewer"), ("trip/photos", "uploader"):
        file = user.send("PUT", f"content/{user.name}/{path}/new.txt", b"x", status=201)
        user.send("POST", f"files/{file['parent_id']}/links", {"role": role}, status=201)
    ada.open("trip", "photos")
    ada.menu_item("beach 1.png", "Details").click()
    expect(ada.text("through")).to_have_text(["Through “trip”"])


def test_the_selection_bar_fits_the_window(ada):
    ada.select("trip")
    for width in 730, 1030, 1200, 1410:
        ada.page.set_viewport_size({"width": width, "height": 800})
        expect(ada.button("Delete")).to_be_in_viewport(ratio=1)
        assert ada.page.locator(".bar strong").evaluate("node => node.scrollWidth <= node.clientWidth")


def test_the_time_follows_a_right_to_left_folder_in_one_piece(user, sign_in):
    user.put_files(user.name, {"טיול/plan.txt": b"plan"})
    ada = sign_in(user, device=PHONE)
    ada.page.goto(f"{user.url}/ui/#/search/plan")
    assert ada.page.locator(".results .names small").evaluate("""line => {
        const range = new Range();
        range.selectNode(line.lastChild);
        return range.getClientRects().length;
    }""") == 1


def test_a_search_in_contents_pauses_after_empty_pages_and_marks_the_word(user, sign_in):
    user.put_files(user.name, {"notes.txt": b"and so on " * 20 + b"two invoices <b>are</b> due at the end of the month"})
    [file] = wait_for("the file is indexed", lambda: user.send("GET", "search?q=invoice&content=true")["files"])

    def respond(route):
        page = int(parse_qs(route.request.url).get("cursor", [1])[0])
        route.fulfill(json={
            "files": [file] * (page == 6), "next_cursor": str(page + 1) if page < 6 else None, "total": 0,
            "unavailable": [], "indexing": [],
            "content": {"searched": True, "unindexed": 3, "truncated": 1, "limited": page == 2}})

    ada = sign_in(user, device=PHONE, routes={"**/search?*content=true*": respond})
    ada.page.goto(f"{user.url}/ui/#/search/invoice")
    expect(ada.heading("No results so far")).to_be_visible()
    ada.press("Search further")
    expect(ada.page.locator("mark", has_text="invoices")).to_be_in_viewport(ratio=1)
    for text in "<b>are</b>", "1 result", "3 files aren’t indexed", "1 long file", "couldn’t be searched":
        expect(ada.text(text)).to_be_visible()
    ada.expect_accessible()

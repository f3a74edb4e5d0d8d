"""PDF pages on phones, and the organization's branding."""

import pytest
from playwright.sync_api import expect

from files.test_pages_and_colors import scan
from support.cluster import Cluster
from web.visitor import DESKTOP, PHONE

LOGO = b'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 4 2" onload="throw 1"><path d="M0 2 2 0 4 2"/></svg>'
ENCRYPTED = b"/ID[(a)(a)]/Encrypt<</Filter/Standard/V 1/R 2/P -4/O(%s)/U(%s)>>" % (b"o" * 32, b"u" * 32)


def pdf(page_count, trailer=b""):
    pages = range(3, 3 + page_count)
    return (b"%%PDF-1.4\n1 0 obj<</Type/Catalog/Pages 2 0 R>>endobj\n2 0 obj<</Type/Pages/Kids[%s]/Count %d>>endobj\n"
            % (b" ".join(b"%d 0 R" % page for page in pages), page_count)
            + b"".join(b"%d 0 obj<</Type/Page/Parent 2 0 R/MediaBox[0 0 200 300]>>endobj\n" % page for page in pages)
            + b"trailer<</Root 1 0 R%s>>" % trailer)


def test_phones_show_the_pages_of_a_pdf_or_say_why_not(user, sign_in, visit):
    book, *_ = [user.send("PUT", f"content/{user.name}/{name}.pdf", content, status=201)
                for name, content in {"a": pdf(30), "b": pdf(1, ENCRYPTED), "c": b"%PDF-"}.items()]
    ada = sign_in(user, device=PHONE, allow=["status of 404"])
    ada.open("a.pdf")
    expect(ada.page.get_by_alt_text("Page 1", exact=True)).to_be_visible()
    ada.expect_accessible()
    for reason in ("password protected", "damaged"):
        ada.press("Next")
        expect(ada.heading(reason)).to_be_visible()

    guest = visit(user.send("POST", f"files/{book['id']}/links", {}, status=201)["url"], device=PHONE)
    guest.page.locator(".pdf-page").last.scroll_into_view_if_needed()
    expect(guest.page.get_by_alt_text("Page 30")).to_be_visible()
    assert not any(request.url.endswith(("page=15", "?show")) for request in guest.requests)


@pytest.mark.parametrize("device", [DESKTOP, PHONE], ids=["desktop", "phone"])
def test_a_scan_shows_all_pages_in_the_app_and_behind_both_kinds_of_link(user, sign_in, visit, tmp_path, device):
    folder = user.send("POST", "folders", {"path": f"{user.name}/scans"}, status=201)
    file, _ = [user.send("PUT", f"content/{user.name}/scans/{name}.tif", scan(tmp_path, *grays), status=201)
               for name, grays in {"a": (50, 120, 200), "b": (50,)}.items()]
    ada = sign_in(user, device=device)
    ada.open("scans")
    ada.open("a.tif")
    guests = [visit(user.send("POST", f"files/{item['id']}/links", {}, status=201)["url"] + fragment, device=device)
              for item, fragment in ((file, ""), (folder, "#a.tif"))]
    for visitor in ada, *guests:
        expect(visitor.page.locator(".pdf-page")).to_have_count(3)
        visitor.page.locator(".pdf-page").last.scroll_into_view_if_needed()
        expect(visitor.page.get_by_alt_text("Page 3")).to_be_visible()

    with ada.page.expect_response(lambda response: "/pages/count" in response.url and response.status == 204):
        ada.press("Next")
    expect(ada.page.locator(".stage > img")).to_be_visible()


@pytest.fixture
def node(tmp_path_factory):
    """A node of its own, since branding would affect other tests."""
    with Cluster(tmp_path_factory.mktemp("cluster"), nodes=1) as running:
        yield running


def test_branding_appears_on_sign_in_and_public_pages(node, sign_in, visit):
    owner, user = node.add_user("--administrator"), node.add_user()
    admin = sign_in(owner)
    admin.go("Admin console", "Settings", "Branding")
    admin.field("Organization name").fill("<Fern> & Hill")
    admin.field("Color").fill("#f9ff00")
    admin.choose(admin.button("Choose logo"), {"name": "logo.svg", "mimeType": "image/svg+xml", "buffer": LOGO})
    folder = user.send("POST", "folders", {"path": f"{user.name}/plans"}, status=201)
    link = user.send("POST", f"files/{folder['id']}/links", {}, status=201)
    admin.press("Save")
    expect(admin.text("now show your branding")).to_be_visible()
    for path, scheme in (("/ui/", "light"), (link["path"], "dark")):
        guest = visit(owner.url + path, device={**PHONE, "color_scheme": scheme})
        expect(guest.text("<Fern> & Hill")).to_be_visible()
        expect(guest.page.locator(".brand-logo")).to_have_js_property("naturalWidth", 384)
        expect(guest.page.locator("html")).to_have_css("--brand", "#757800")
        guest.expect_accessible()

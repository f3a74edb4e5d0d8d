"""Tables, code, office files, videos and zoom, in the viewer and on the pages of links."""

import email.message
import re
import subprocess

import pytest
from playwright.sync_api import expect

from files.test_office import workbook
from support.cluster import ROOT, wait_for
from web.visitor import DESKTOP, PHONE, png

CODE = 'def greet(name):\n\t"""Two\n\tlines"""\n\n\treturn "<b>é😀</b>" * 2  # twice'
TABLE = 'état;price\n"<b>a;b</b>";1,50\n'


def store(user, name, content):
    """Uploads a file, and returns the URL of a link to it."""
    file = user.send("PUT", f"content/{user.name}/{name}", content, status=201)
    return user.send("POST", f"files/{file['id']}/links", {}, status=201)["url"]


def expect_code(visitor):
    expect(visitor.page.locator(".numbered .keyword")).to_have_text(["def", "return"])
    expect(visitor.page.locator(".numbered .line")).to_have_count(5)
    assert visitor.page.locator(".numbered").evaluate(
        "code => (getSelection().selectAllChildren(code), getSelection().toString())") == CODE


def expect_table(visitor):
    expect(visitor.page.locator(".text-view :is(th, td)")).to_have_text(["état", "price", "<b>a;b</b>", "1,50"])


def test_code_and_tables_load_their_libraries_on_demand(user, sign_in):
    user.put_files(user.name, {"a.txt": b"plain", "b.py": CODE.encode(), "c.csv": TABLE.encode("cp1252")})
    ada = sign_in(user)
    ada.open("a.txt")
    expect(ada.text("plain", exact=True)).to_be_visible()
    assert not any(request.url.endswith(("dsv.js", "highlighter.js")) for request in ada.requests)
    ada.press("Next")
    expect_code(ada)
    ada.press("Next")
    expect_table(ada)
    ada.press("Edit")
    ada.expect_text(TABLE)


@pytest.mark.long
def test_links_show_code_and_tables(user, visit):
    for name, content, check in ("a.py", CODE.encode(), expect_code), ("b.csv", TABLE.encode("utf-16"), expect_table):
        guest = visit(store(user, name, content), device=PHONE)
        check(guest)
        guest.expect_accessible()


@pytest.mark.long
def test_a_phone_shows_the_whole_encoding_bar_and_hebrew_from_the_right(user, sign_in):
    for name in "a.txt", "b.txt":
        user.send("PUT", f"content/{user.name}/{name}?encoding=windows-1255", "שלום".encode("cp1255"), status=201)
    ada = sign_in(user, device=PHONE)
    ada.open("a.txt")
    bar, arrow = (ada.page.locator(f".viewer .{name}").bounding_box() for name in ("encoding-bar", "next"))
    assert arrow["y"] + arrow["height"] <= bar["y"]
    expect(ada.text("שלום")).to_have_css("unicode-bidi", "plaintext")


@pytest.mark.long
def test_a_visitor_sees_the_guessed_encoding_and_can_try_another(user, visit):
    text = "Счёт за прошлый месяц мы оплатили вчера, а новый договор пришлём завтра."
    guest = visit(store(user, "a.txt", text.encode("cp1251")))
    expect(guest.text(text)).to_be_visible()
    menu = guest.page.get_by_role("combobox", name="Encoding")
    expect(menu).to_have_value("windows-1251")
    menu.select_option("koi8-r")
    expect(guest.text(text.encode("cp1251").decode("koi8-r"))).to_be_visible()


@pytest.mark.long
def test_the_highlighter_has_every_language(ada):
    table = (ROOT / "Sources/Web/app/files/text-view.js").read_text().split("const languages")[1].split("}")[0]
    ada.page.evaluate("""async languages => {
        const worker = new Worker("highlighter.js");
        for (const language of languages) await new Promise((onmessage, reject) =>
            Object.assign(worker, {onmessage, onerror: () => reject(language)}).postMessage({text: "a", language}));
    }""", re.findall(r"(\w+):", table))


@pytest.mark.long
def test_text_is_readable_while_a_library_hangs_or_is_missing(user, sign_in):
    user.put_files(user.name, {"a.cpp": b"int a;\n" * 20_001, "b.csv": b"a,b"})
    ada = sign_in(user, allow=["ERR_FAILED"], routes={
        "**/highlighter.js": lambda route: route.fulfill(body="onmessage = () => { for (;;); }", content_type="text/javascript"),
        "**/dsv.js*": lambda route: route.abort()})
    with ada.page.expect_worker() as started:
        ada.open("a.cpp")
    expect(ada.page.locator(".numbered .line")).to_have_count(20_000)
    expect(ada.page.locator(".text-view .hint")).to_contain_text("truncated")
    wait_for("the worker is stopped", lambda: ada.page.title() and started.value not in ada.page.workers)
    ada.key("ArrowRight")
    expect(ada.page.locator(".numbered")).to_have_text("a,b")


@pytest.mark.long
@pytest.mark.parametrize("device", [DESKTOP, PHONE], ids=["desktop", "phone"])
def test_an_office_file_opens(user, sign_in, visit, device):
    url = store(user, "a.rtf", rb"{\rtf1 Hello}")
    ada = sign_in(user, device=device)
    ada.open("a.rtf")
    for visitor in ada, visit(url, device=device):
        expect(visitor.page.locator(".pdf-page img" if device is PHONE else "iframe[src*='/a.pdf?']")).to_be_visible()
        assert not any("/content/" in request.url or "?show" in request.url for request in visitor.requests)


@pytest.mark.parametrize("device", [DESKTOP, pytest.param(PHONE, marks=pytest.mark.long)], ids=["desktop", "phone"])
def test_a_spreadsheet_is_a_grid_with_its_sheets(user, sign_in, visit, device):
    url = store(user, "Année 1.fods", workbook())
    ada = sign_in(user, device=device)
    ada.open("Année 1.fods")
    for visitor in ada, visit(url, device=device):
        page = visitor.page
        expect(page.locator(".sheet-bar button")).to_have_text(["Année", "Long", "Page view"], timeout=60_000)
        expect(page.locator(".sheet :is(th, td)")).to_have_text(
            ["", "A", "C", "D", "1", '"Title"', "Quarterly", "3", "25.6%", "", ""])
        visitor.expect_accessible()
        visitor.press("Long")
        expect(page.locator(".sheet .hint")).to_contain_text("truncated")
        page.locator(".sheet .text-view").evaluate("view => (view.scrollIntoView(), view.scrollTo(1e6, 1e6))")
        for header in page.locator(".sheet thead th").last, page.locator(".sheet tbody th").last:
            expect(header).to_be_in_viewport()
        visitor.press("Page view")
        pages = page.locator(".pdf-page img" if device is PHONE else "iframe[src*='/Ann%C3%A9e%201.pdf?']")
        expect(pages.first).to_be_visible(timeout=60_000)


@pytest.mark.long
@pytest.mark.parametrize("name, content", [("a.docx", b"PK\3\4\0"), ("a.tif", b"II*\0" + bytes(20))], ids=["office", "image"])
def test_a_refused_preview_shows_its_reason_and_the_download(user, sign_in, visit, name, content):
    url = store(user, name, content)
    folder = user.send("POST", f"files/{user.name}:1/links", {}, status=201)["url"]
    ada = sign_in(user, allow=["404"])
    ada.open(name)
    for visitor in ada, visit(url, allow=["404"]), visit(f"{folder}#{name}", allow=["404"]):
        expect(visitor.heading("This file is damaged")).to_be_visible()
    assert ada.download(ada.link("Download file")).suggested_filename == name


@pytest.mark.long
@pytest.mark.parametrize("name, codec, plays", [("a.mov", "prores", False), ("a.wmv", "wmv2", False), ("a.webm", "vp8", True)])
def test_a_video_plays_or_says_that_its_codec_is_missing(user, sign_in, visit, tmp_path, name, codec, plays):
    subprocess.run(["ffmpeg", "-v", "error", "-f", "lavfi", "-i", "color=s=64x64[out0];sine[out1]", "-t", "0.3",
                    "-c:v", codec, tmp_path / name], check=True)
    url = store(user, name, (tmp_path / name).read_bytes())
    ada = sign_in(user)
    ada.open(name)
    for visitor in ada, visit(url):
        if plays:
            expect(visitor.page.locator("video")).to_have_js_property("videoWidth", 64)
        expect(visitor.heading("can’t play this video")).to_have_count(0 if plays else 1)
    expect(ada.link("Download file")).to_have_count(0 if plays else 1)


@pytest.mark.long
def test_a_photo_is_zoomed_and_starred(ada, user):
    ada.open("trip", "photos", "beach 1.png")
    image = ada.page.locator(".stage img")
    for act, width in ((lambda: ada.press("Zoom in"), 90), (lambda: ada.key("0"), 60), (image.dblclick, 180),
                       (lambda: ada.key("-"), 120), (lambda: ada.page.mouse.wheel(0, -300), 240),
                       (lambda: ada.key("ArrowRight"), 40)):
        act()
        wait_for(f"the width is {width}", lambda: round(image.evaluate("node => node.getBoundingClientRect().width")) == width)
    for pressed, names in ("true", ["beach 2.png"]), ("false", []):
        ada.press("Star")
        expect(ada.button("Star")).to_have_attribute("aria-pressed", pressed)
        assert [file["name"] for file in user.send("GET", "favorites")["files"]] == names


@pytest.mark.long
def test_a_finger_moves_a_pinched_photo_and_swipes_a_whole_one(user, sign_in):
    user.put_files(user.name, {"a.png": png(720, 720), "b.png": png(9, 9)})
    ada = sign_in(user, device=PHONE)
    ada.open("a.png")
    image = ada.page.locator(".stage img")
    expect(image).to_be_visible()
    devtools = ada.context.new_cdp_session(ada.page)

    def touch(start, end):
        for kind, points in ("touchStart", start), ("touchMove", end), ("touchEnd", []):
            devtools.send("Input.dispatchTouchEvent", {"type": kind, "touchPoints": [{"x": x, "y": 398} for x in points]})

    touch([130, 230], [80, 280])
    touch([330], [30])
    expect(image).to_have_css("transform", "matrix(2, 0, 0, 2, -180, 0)")
    ada.expect_accessible()
    touch([30, 330], [150, 210])
    expect(ada.heading("a.png")).to_be_visible()
    touch([330], [30])
    expect(ada.heading("b.png")).to_be_visible()


@pytest.mark.long
def test_an_administrator_sees_which_package_files_wait_for(admin):
    admin.page.route("**/cluster/packages", lambda route: route.fulfill(json={"packages": [{"name": "ffmpeg", "files": 12}]}))
    admin.page.evaluate("location.hash = '#/cluster'")
    expect(admin.text("12 files wait for ffmpeg")).to_be_visible()
    admin.expect_accessible()


def test_a_saved_mail_is_shown_as_text(ada, user):
    mail = email.message.EmailMessage()
    mail["Subject"] = "Счёт за май"
    mail.set_content('<p>Привет &lt;b&gt;</p><img src="/missing.png">', "html", "koi8-r", "base64")
    mail.add_attachment(b"%PDF", "application", "pdf", filename="счёт.pdf")
    user.send("PUT", f"content/{user.name}/trip/a.eml", bytes(mail), status=201)
    ada.open("trip", "a.eml")
    expect(ada.page.locator(".text-view")).to_have_text("Subject: Счёт за май Привет <b> Attachment: счёт.pdf")
    expect(ada.page.locator(".text-view pre *")).to_have_count(0)

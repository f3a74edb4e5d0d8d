"""Uploads of the web page that meet with trouble, for `page_troubles.py`."""

import os
import re
import signal
import sys
import urllib.parse
import zipfile

from playwright.sync_api import expect

from files_client import edges, operate, sign_in, signal_node
from page_visitor import Visitor
from weak_line import WeakLine

ANSWER = "answer.txt"
LARGEST = "archive.bin"
LARGE_FILES = {"film.bin": 40 << 20, "draft.bin": 9 << 20, LARGEST: 200 << 20}
SMALL = "small"
SMALL_COUNT = 300
# The edge whose node is killed in the end.
DOOMED = 3
# The one whose node stops for a while.
SILENT = 2
CHUNK_URL = re.compile(r"/v1/uploads/[^/]+/chunks/(\d+)")
# A slow disk: the browser reads one piece of a file, and the others when they are released.
HOLD_READS = """() => {
    const read = Blob.prototype.arrayBuffer;
    const released = new Promise(resolve => { window.releaseReads = resolve; });
    let count = 0;
    Blob.prototype.arrayBuffer = async function () {
        if (count++ > 0) await released;
        return read.call(this);
    };
}"""


def interrupt(browser, urls, name, password, directory):
    """A large upload loses its connection. Another browser goes on with the chunks that are missing."""
    line = WeakLine(urllib.parse.urlsplit(urls[0]).netloc, limit_bytes=20_000_000)
    ada = Visitor(browser, f"http://{line.address}/ui/")
    # The page would go on through other edges.
    ada.page.route("**/ui/edges.json", lambda route: route.fulfill(json=[]))
    ada.sign_in(name, password)
    ada.upload(f"{directory}/film.bin")
    uploads = ada.page.get_by_role("region", name="Uploads")
    # The browser counts what the system has taken from it, which is up to four chunks more than the server has.
    arrived = uploads.get_by_text(re.compile(r"^[4-9]\d %"))
    expect(arrived).to_be_visible()
    line.cut()
    expect(uploads.get_by_text("No answer. Trying again")).to_be_visible()
    line.mend(limit_bytes=9_000_000)
    expect(uploads.get_by_text("No answer. Trying again")).to_be_hidden()
    expect(arrived).to_be_visible()
    ada.press("Pause")
    expect(uploads.get_by_role("heading")).to_have_text("Uploads paused")
    ada.upload(f"{directory}/draft.bin")
    with ada.page.expect_response(re.compile(r"/v1/uploads$")):
        ada.press("Resume")
    ada.page.context.close()

    other = Visitor(browser, urls[1])
    sent = []
    other.page.on("request", lambda request: sent.extend(CHUNK_URL.findall(request.url)))
    other.sign_in(name, password)
    uploads = other.page.get_by_role("region", name="Uploads")
    expect(uploads.get_by_role("heading")).to_have_text("2 uploads interrupted")
    expect(uploads.get_by_text(re.compile(r"^\d+ % of 42 MB"))).to_be_visible()
    other.expect_usable_by_all()
    other.press("Cancel draft.bin")
    again = uploads.get_by_role("button", name="Choose files")
    other.choose(again, f"{directory}/{ANSWER}")
    expect(other.page.get_by_text("No interrupted upload has the name and size")).to_be_visible()
    other.page.evaluate(HOLD_READS)
    other.choose(again, f"{directory}/film.bin")
    expect(uploads.get_by_text(re.compile(r"^Comparing: [1-9]\d %"))).to_be_visible()
    assert not sent, sent
    other.page.evaluate("releaseReads()")
    expect(other.page.get_by_text("1 file uploaded")).to_be_visible()
    assert 0 < len(set(sent)) < 10, sent
    with other.page.expect_response(re.compile(r"/v1/uploads$")) as unfinished:
        other.page.reload()
    assert unfinished.value.json() == {"uploads": []}, unfinished.value.json()
    other.select("film.bin")
    with open(other.download().path(), "rb") as received, open(f"{directory}/film.bin", "rb") as original:
        assert received.read() == original.read()
    assert not other.errors, other.errors


def continue_changed(browser, url, name, password, directory, **stated):
    """A file has changed since its upload was interrupted, but not its size. No version mixes old and new bytes."""
    files = sign_in(name, password)
    path = f"{name}/changed {len(stated)}/draft.bin"
    upload = files.send("POST", "uploads", {"path": path, "parents": True, "size": 9 << 20, **stated}, status=201)
    files.send("PUT", f"uploads/{upload['id']}/chunks/1", bytes(4 << 20))
    ada = Visitor(browser, url)
    ada.sign_in(name, password)
    ada.choose(ada.page.get_by_role("button", name="Choose files"), f"{directory}/draft.bin")
    expect(ada.page.get_by_text("“draft.bin” has changed")).to_be_visible()
    expect(ada.page.get_by_text("1 file uploaded")).to_be_visible()
    with open(f"{directory}/draft.bin", "rb") as original:
        assert files.send("GET", f"content/{path}") == original.read()
    versions = files.send("GET", f"files/{files.send('GET', f'files?path={path}')['id']}/versions")["versions"]
    assert versions == [] and files.send("GET", "uploads") == {"uploads": []}, versions
    assert not ada.errors, ada.errors
    ada.page.context.close()


def continue_replacing(browser, url, name, password, directory):
    """The upload of a new version was interrupted, and somebody drops the file again. It continues only if they still
    want to replace the old one."""
    files = sign_in(name, password)
    path = f"{name}/draft.bin"
    with open(f"{directory}/draft.bin", "rb") as original:
        content = original.read()
    files.send("PUT", f"content/{path}", b"old", status=201)
    upload = files.send("POST", "uploads", {"path": path, "size": len(content)}, status=201)
    files.send("PUT", f"uploads/{upload['id']}/chunks/1", content[:4 << 20])
    for answer, chunks, stored in ("Keep both", {"1", "2", "3"}, b"old"), ("Replace", {"2", "3"}, content):
        ada = Visitor(browser, url)
        sent = set()
        ada.page.on("request", lambda request: sent.update(CHUNK_URL.findall(request.url)))
        ada.sign_in(name, password)
        expect(ada.page.get_by_text("1 upload interrupted")).to_be_visible()
        ada.upload(f"{directory}/draft.bin")
        with ada.page.expect_response(lambda reply: CHUNK_URL.search(reply.url) and reply.json().get("file")):
            ada.press(answer)
        assert sent == chunks, (answer, sent)
        assert files.send("GET", f"content/{path}") == stored, answer
        ada.page.context.close()
    assert files.send("GET", "uploads") == {"uploads": []}


def outlive_node(browser, name, password, directory):
    """The node that the page came from dies in the middle of uploads, while a dialog is open. The page goes on at
    another one as it is, and everything arrives. Nobody has to sign in again, by any name of this machine."""
    os.mkdir(f"{directory}/{SMALL}")
    for number in range(SMALL_COUNT):
        with open(f"{directory}/{SMALL}/{number}", "wb") as file:
            file.write(b"%d" % number)
    dead = edges[DOOMED].replace("127.0.0.1", "localhost")
    ada = Visitor(browser, f"http://{dead}/ui/")
    ada.sign_in(name, password)
    tools = ada.page.context.new_cdp_session(ada.page)
    tools.send("Network.emulateNetworkConditions", {
        "offline": False, "latency": 0, "downloadThroughput": -1, "uploadThroughput": 40_000_000})
    ada.upload(f"{directory}/{LARGEST}")
    ada.drop(f"{directory}/{SMALL}")
    ada.press("New folder")
    ada.page.get_by_label("Name").fill("made elsewhere")
    uploads = ada.page.locator(".upload-panel")
    expect(uploads).to_contain_text(re.compile(r"Uploading (1\d\d|2[0-8]\d) files"))
    with ada.page.expect_response(lambda answer: answer.ok and dead not in answer.url):
        signal_node(DOOMED)
    ada.press("Create")
    expect(ada.link("made elsewhere")).to_be_visible()
    expect(uploads).to_contain_text(f"{SMALL_COUNT + 1} files uploaded", timeout=60_000)
    ada.select(SMALL)
    with zipfile.ZipFile(ada.download().path()) as archive:
        arrived = {path: archive.read(path) for path in archive.namelist() if not path.endswith("/")}
    assert arrived == {f"{SMALL}/{number}": b"%d" % number for number in range(SMALL_COUNT)}, len(arrived)
    assert dead in ada.page.url, ada.page.url
    ada.page.context.close()
    stored = sign_in(name, password).send("GET", f"content/{name}/{LARGEST}")
    with open(f"{directory}/{LARGEST}", "rb") as original:
        assert stored == original.read()


def outlive_silence(browser, name, password):
    """The machine that the page came from vanishes without a word. What somebody uploads then arrives by another."""
    ada = Visitor(browser, f"http://{edges[SILENT]}/ui/")
    ada.sign_in(name, password)
    ada.press("Upload")
    with ada.page.expect_file_chooser() as chooser:
        ada.page.get_by_role("menuitem", name="Upload files").click()
    signal_node(SILENT, signal.SIGSTOP)
    try:
        files = [{"name": f"late {number}", "mimeType": "", "buffer": b"x"} for number in range(2)]
        chooser.value.set_files(files)
        expect(ada.page.get_by_text("2 files uploaded")).to_be_visible(timeout=60_000)
        expect(ada.link("late 1")).to_be_visible()
    finally:
        signal_node(SILENT, signal.SIGCONT)
    ada.page.context.close()


def outlive_session(browser, url, name, password, directory):
    """A session ends in the middle of an upload, which goes on when the same user signs in again. Then the tab is
    closed. The next one says what is missing, and sends the rest of the folder."""
    os.mkdir(f"{directory}/late")
    for number in range(40):
        with open(f"{directory}/late/{number}", "wb") as file:
            file.write(b"%d" % number)
    ada = Visitor(browser, url)
    # Files for which nothing is allowed stay on their way.
    allowed, held = [], []
    ada.page.route(
        "**/v1/content/**", lambda route: (allowed.pop(), route.continue_()) if allowed else held.append(route))
    ada.sign_in(name, password)
    ada.drop(f"{directory}/late")
    uploading = ada.page.get_by_role("heading", name=re.compile("^Uploading"))
    expect(uploading).to_have_text("Uploading 40 files")
    ada.page.evaluate("""fetch("/v1/sessions/current", {method: "DELETE", headers: {"X-Requested-With": "test"}})""")
    # Not a click: the web app may have noticed already.
    ada.page.evaluate("location.hash = '#/recent'")
    expect(ada.page.get_by_label("Username")).to_be_visible()
    ada.page.evaluate("location.hash = '#/files'")
    allowed.extend(range(5))
    ada.sign_in(name, password)
    expect(uploading).to_have_text("Uploading 35 files")
    context = ada.page.context
    for route in held:
        route.abort()
    ada.page.close()

    ada.page = context.new_page()
    ada.page.goto(url)
    expect(ada.page.get_by_text("35 files of “late” were not sent to “My files”")).to_be_visible()
    ada.expect_usable_by_all()
    ada.choose(ada.page.get_by_role("button", name="Choose folder"), f"{directory}/late")
    expect(ada.page.get_by_text("35 files uploaded")).to_be_visible()
    expect(ada.page.get_by_text("5 files already there")).to_be_visible()
    context.close()


def send_twins(browser, url, name, password, directory):
    """Two files whose names are one name to a drive both arrive. One that has other bytes than the stored file is no
    copy of it, although it has its name, size and time."""
    ada = Visitor(browser, url)
    ada.sign_in(name, password)
    twins = [{"name": name, "mimeType": "", "buffer": name.encode()} for name in ("TWIN", "twin")]
    ada.upload(*twins)
    for shown in ("TWIN", "twin (2)"):
        expect(ada.link(shown)).to_be_visible()
    expect(ada.page.get_by_text("2 files uploaded")).to_be_visible()
    ada.upload(*reversed(twins))
    ada.press("Replace")
    expect(ada.link("twin (3)")).to_be_visible()
    assert sign_in(name, password).send("GET", f"content/{name}/TWIN") == b"TWIN"
    expect(ada.page.get_by_text("1 file uploaded")).to_be_visible()
    ada.page.reload()
    path = f"{directory}/container"
    steps = (b"old", "1 file uploaded"), (b"old", "1 file already there"), (b"new", "is already there")
    for content, answer in steps:
        with open(path, "wb") as file:
            file.write(content)
        os.utime(path, (1_700_000_000, 1_700_000_000))
        ada.upload(path)
        expect(ada.page.get_by_text(answer)).to_be_visible()
    ada.press("Replace")
    expect(ada.page.get_by_text("1 file uploaded")).to_be_visible()
    assert sign_in(name, password).send("GET", f"content/{name}/container") == b"new"
    ada.page.context.close()


def drop_many(browser, url, name, password, directory):
    """The page goes on while it takes 10,000 files."""
    os.mkdir(f"{directory}/many")
    for number in range(10_000):
        open(f"{directory}/many/{number}", "wb").close()
    ada = Visitor(browser, url)
    ada.sign_in(name, password)
    ada.drop(f"{directory}/many")
    pause = ada.longest_pause(seconds=4)
    expect(ada.page.get_by_role("heading", name=re.compile(r"^Uploading \d+,\d{3} files"))).to_be_visible()
    assert pause < 2, pause
    print(f"the longest pause with 10,000 files was {pause:.2f} s", file=sys.stderr)
    ada.press("Cancel")
    ada.page.context.close()


def fill_drive(browser, url, name, directory):
    """A drive without room refuses one file or a few. The page says why, and doesn't send the others."""
    os.mkdir(f"{directory}/too much")
    for number in range(200):
        with open(f"{directory}/too much/{number}", "wb") as file:
            file.write(b"x" * 1_000)
    ada = Visitor(browser, url)
    sent = []
    ada.page.on("request", lambda request: request.method == "PUT" and sent.append(request.url))
    ada.sign_in(name, operate("add", name, "--quota", "10000"))
    ada.drop(f"{directory}/too much")
    uploads = ada.page.get_by_role("region", name="Uploads")
    expect(uploads.get_by_role("heading")).to_have_text("190 uploads failed")
    expect(uploads.get_by_text("The drive has no room for this").first).to_be_visible()
    assert len(sent) < 20, len(sent)
    ada.expect_usable_by_all()
    operate("quota", name, "--quota", "none")
    ada.press("Retry")
    expect(uploads.get_by_role("heading")).to_have_text("200 files uploaded")
    ada.page.context.close()

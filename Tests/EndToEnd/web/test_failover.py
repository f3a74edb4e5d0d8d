"""The web app continues at another edge, without a reload, when the node that served it fails."""

import json
import os
import re
import signal
import urllib.request
import zipfile

import pytest
from playwright.sync_api import expect

from support.cluster import wait_for
from web.visitor import text_file, write_files

pytestmark = pytest.mark.long

NETWORK_ERRORS = ["net::ERR_", "WebSocket", "status of 503", "status of 412"]


def test_uploads_and_an_open_dialog_survive_a_killed_node(own_cluster, visit, sign_in, tmp_path):
    user = own_cluster.add_user()
    small = {f"small/{number}": b"%d" % number for number in range(300)}
    large = os.urandom(200 << 20)
    write_files(tmp_path, {**small, "large.bin": large, "notes.md": b"# Title"})
    admin = sign_in(own_cluster.add_user("--administrator"))
    # The session must carry over under any name of this machine.
    edge = own_cluster.edges[3].replace("127.0.0.1", "localhost")
    ada = visit(f"http://{edge}/ui/", allow=NETWORK_ERRORS).sign_in(user)
    ada.context.new_cdp_session(ada.page).send("Network.emulateNetworkConditions", {
        "offline": False, "latency": 0, "downloadThroughput": -1, "uploadThroughput": 40_000_000})
    ada.upload(tmp_path / "large.bin")
    ada.drop(tmp_path / "small")
    ada.press("New folder")
    ada.field("Name").fill("created elsewhere")
    uploads = ada.page.locator(".upload-panel")
    expect(uploads).to_contain_text(re.compile(r"Uploading (1\d\d|2[0-8]\d) files"))
    with ada.page.expect_response(lambda response: response.ok and edge not in response.url):
        own_cluster.kill(4)
    ada.press("Create")
    expect(ada.link("created elsewhere")).to_be_visible()
    expect(uploads).to_contain_text(f"{len(small) + 1} files uploaded", timeout=60_000)
    ada.select("small")
    with zipfile.ZipFile(ada.download().path()) as archive:
        assert {path: archive.read(path) for path in archive.namelist() if not path.endswith("/")} == small
    assert user.send("GET", f"content/{user.name}/large.bin") == large

    # The Markdown parser is a separate script, which only the dead node could have served.
    ada.press("Clear selection")
    ada.upload(tmp_path / "notes.md")
    ada.open("notes.md")
    expect(ada.heading("Title")).to_be_visible()
    assert edge in ada.page.url

    admin.go("Admin console", "Status")
    expect(admin.heading("1 of 5 nodes is down. 1 more can fail")).to_be_visible(timeout=180_000)


def test_uploads_move_to_another_edge_when_a_node_hangs(own_cluster, sign_in):
    # The page may contact only the edges that are known when it loads.
    edges = own_cluster.url(2) + "/ui/edges.json"
    wait_for("all edges are known", lambda: len(json.load(urllib.request.urlopen(edges, timeout=10))) >= 4)
    ada = sign_in(own_cluster.add_user().at(2), allow=NETWORK_ERRORS)
    wait_for("the list of edges", lambda: ada.page.evaluate(
        "performance.getEntriesByType('resource').some(({name}) => name.endsWith('/edges.json'))"))
    ada.press("Upload")
    with ada.page.expect_file_chooser() as chooser:
        ada.page.get_by_role("menuitem", name="Upload files").click()
    own_cluster.kill(3, signal.SIGSTOP)
    chooser.value.set_files([text_file(f"late {number}") for number in range(2)])
    expect(ada.text("2 files uploaded")).to_be_visible(timeout=60_000)
    expect(ada.link("late 1")).to_be_visible()

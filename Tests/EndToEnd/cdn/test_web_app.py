"""The web app in a network with a cache node."""

import os
import re

import pytest
from playwright.sync_api import expect

from support.distant_cache import ClusterWithCache, DistantNetwork
from web.visitor import Visitor, png

pytestmark = pytest.mark.long

# Decoders ignore the padding, which makes the file large enough for the cache node.
PHOTO = png(60, 40) + os.urandom(300_000)


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    directory = tmp_path_factory.mktemp("cluster")
    with DistantNetwork(0) as network, ClusterWithCache(directory, network, nodes=1) as running:
        yield running


@pytest.fixture
def admin(cluster, browser):
    """An administrator's browser. Their drive has the folder `trip` with `photo.png`."""
    user = cluster.add_user("--administrator")
    user.send("PUT", f"content/{user.name}/trip/photo.png?parents=true", PHOTO, status=201)
    visitor = Visitor(browser, f"{user.url}/ui/")
    with visitor.context:
        yield visitor.sign_in(user)
    assert visitor.errors == []


def test_thumbnails_and_previews_come_from_the_cache_node_and_its_hits_are_shown(cluster, admin):
    admin.open("trip")
    assert admin.page.locator("img.thumbnail").get_attribute("src").startswith(cluster.cache_url)
    admin.open("photo.png")
    preview = admin.page.get_by_role("img", name="photo.png")
    # The viewer shows a thumbnail first.
    expect(preview).to_have_attribute("src", re.compile("^blob:"))
    expect(preview).to_have_js_property("naturalWidth", 60)
    admin.press("Close")
    admin.go("Admin console", "Status")
    expect(admin.page.get_by_role("row").filter(has_text=cluster.cache_url)).to_contain_text("% hits", timeout=20_000)
    admin.expect_accessible()


def test_what_a_cache_node_has_altered_comes_from_an_edge(cluster, admin):
    admin.page.route(f"{cluster.cache_url}/**", lambda route: route.fulfill(
        body=bytes(len(PHOTO)), headers={"Access-Control-Allow-Origin": "*"}))
    admin.open("trip")
    assert admin.page.locator("img.thumbnail").get_attribute("src").startswith(cluster.url())
    # The app avoids the node now, until it is reloaded.
    admin.page.route(lambda url: "/thumbnail" in url, lambda route: route.fulfill(body=b""))
    admin.page.reload()
    with admin.page.expect_request(lambda request: request.url.startswith(cluster.cache_url)
                                   and "/thumbnail" not in request.url):
        download = admin.download(admin.menu_item("photo.png", "Download"))
    assert download.path().read_bytes() == PHOTO


@pytest.mark.parametrize("is_reachable", [True, False])
def test_a_link_page_downloads_from_the_cache_node_only_if_that_works(cluster, browser, is_reachable):
    user = cluster.add_user()
    file = user.send("PUT", f"content/{user.name}/photo.png", PHOTO, status=201)
    link = user.send("POST", f"files/{file['id']}/links", {}, status=201)
    routes = {} if is_reachable else {f"{cluster.cache_url}/**": lambda route: route.abort()}
    visitor = Visitor(browser, link["url"], routes=routes)
    with visitor.context:
        visitor.page.wait_for_load_state("networkidle")
        download = visitor.download(visitor.link("Download"))
        assert download.url.startswith(cluster.cache_url if is_reachable else cluster.url())
        assert download.path().read_bytes() == PHOTO

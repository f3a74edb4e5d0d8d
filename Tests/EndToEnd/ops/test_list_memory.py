"""The largest answer of every list, asked for by many clients at once, keeps a node within 1.25 times its --memory.

The node runs in a cgroup with that limit, if one can be created. Its peak is checked either way.
"""

import concurrent.futures
import contextlib
import copy
import datetime
import http.client
import json
import os
import pathlib
import re
import urllib.parse
from xml.etree import ElementTree

import pytest
import yaml
from botocore.exceptions import ClientError

from s3.client import connect
from support.cluster import ROOT, Cluster, wait_for
from support.webdav import home

MEMORY_MIB = 512
CAP_MIB = MEMORY_MIB * 5 // 4
AT_ONCE = 16
COUNT = 1001  # One more than a page.
SHARES = "/ocs/v2.php/apps/files_sharing/api/v1/shares"
ANDROID = {"User-Agent": "Mozilla/5.0 (Android) Nextcloud-android/35.0.0", "OCS-APIRequest": "true"}

# The routes of the files API that return one thing, or need what this test lacks, and the parameters of the others.
NO_LISTS = {
    "openapi.yaml", "sso/callback", "access", "files/{id}/thumbnail", "files/{id}/pages/{number}", "files/{id}/encoding",
    "files/{id}/text", "files/{id}/replaced-saves/{hash}", "files/{id}/sums", "files/{id}/relay", "content/{path}",
    "uploads/{id}", "jobs/{id}", "notifications"}
TARGETS = {
    "files": "files?path={id}&children=10000", "files/{id}/children": "files/{id}/children?limit=10000",
    "files/{id}/versions": "files/{file}/versions",
    "files/{id}/rewind": "files/{id}/rewind?to={began}", "files/{id}/grants": "files/{file}/grants",
    "teams/{name}": "teams/crew", "search": "search?q=item&limit=1000", "directory": "directory?q=user",
    "changes": "changes?folder={top}", "tree/{id}": "tree/{top}", "archive/{path}": "archive/{id}?format=zip",
    "me/links": "me/links?limit=1000", "trash": "trash?limit=1000", "audit": "audit?drive={name}&limit=1000",
    "drives/{name}/usage/largest": "drives/{name}/usage/largest?limit=1000"}
SEARCH = """<searchrequest xmlns="DAV:"><basicsearch><select><prop><displayname/></prop></select>
    <from><scope><href>/files/{name}</href></scope></from>
    <where><like><prop><displayname/></prop><literal>%item%</literal></like></where></basicsearch></searchrequest>"""
FAVORITES = "<filter-files><prop><getetag/></prop><filter-rules><favorite>1</favorite></filter-rules></filter-files>"


def longest(start, length=255):
    """A name that JSON, XML and URLs all must escape, and that differs from its folded form."""
    return (start + 'X"&' * length)[:length]


@contextlib.contextmanager
def capped():
    """Yields a prefix that runs a command in a new cgroup below this process's, or none if that isn't allowed."""
    own = dict(line.split(":", 2)[1:] for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines())
    parent, limit = (f"memory{own['memory']}", "memory.limit_in_bytes") if "memory" in own else (own[""][1:], "memory.max")
    group = pathlib.Path("/sys/fs/cgroup", parent, f"holdfast-test-{os.getpid()}")
    with contextlib.ExitStack() as stack:
        try:
            group.mkdir()
            stack.callback(group.rmdir)
            (group / limit).write_text(str(CAP_MIB << 20))
            prefix = ["sh", "-c", 'echo $$ > "$0" && exec "$@"', group / "cgroup.procs"]
        except OSError:
            prefix = []
        yield prefix


def each(user, items, send, at_once=AT_ONCE):
    """Calls `send` with a client of its own for each item."""
    with concurrent.futures.ThreadPoolExecutor(at_once) as pool:
        return list(pool.map(lambda item: send(copy.copy(user), item), items))


def batch(user, changes):
    results = []
    for start in range(0, len(changes), 100):
        results += user.send("POST", "batch", {"changes": changes[start:start + 100]})["results"]
    assert [result for result in results if "problem" in result] == []
    return results


class Lists:
    """A user whose lists are full of items with paths of 15 KB, and another one who has received them."""

    def __init__(self, node):
        self.node, self.user, self.other = node, node.add_user("--administrator"), node.add_user()
        user = self.user
        user.timeout_seconds = self.other.timeout_seconds = 300
        user.send("POST", "teams", {"name": "crew"}, status=201)
        folders, names = [user.send("GET", f"files?path={user.name}")["id"]], [longest(str(depth)) for depth in range(60)]
        for name in names:
            folders.append(user.send("POST", "folders", {"parent_id": folders[-1], "name": name}, status=201)["id"])
        began = datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
        folder = folders[-1]
        puts = [{"action": "put", "parent_id": folder, "name": longest(f"item{number}"), "size": 0}
                for number in range(2 * COUNT)]
        ids = [result["file"]["id"] for result in batch(user, puts)]
        self.files = ids[:COUNT]
        batch(user, [{"action": "delete", "id": id} for id in ids[COUNT:]])
        for id in folders[1], *self.files[1:]:
            user.send("POST", f"files/{id}/grants", {"username": self.other.name, "role": "viewer"}, status=201)
        each(user, self.files,
             lambda client, id: client.send("POST", f"files/{id}/links", {"label": longest("", 256)}, status=201))
        each(user, self.files[:1000], lambda client, id: client.send("PUT", f"favorites/{id}", status=204), at_once=4)
        for number in range(COUNT):
            user.send("PUT", f"content/{self.files[0]}", str(number))
        each(user, range(500), lambda client, number: client.send(
            "POST", "uploads", {"parent_id": folder, "name": longest(f"open{number}"), "size": 1}, status=201))
        self.page = user.send("POST", f"files/{folder}/links", {}, status=201)["path"]
        self.values = {"id": folder, "file": self.files[0], "top": folders[1], "name": user.name, "began": began}
        # The folder's path is too long for a URL, so WebDAV and OCS reach it as a mount.
        user.send("POST", f"files/{folder}/grants", {"username": self.other.name, "role": "manager"}, status=201)
        wait_for("the share arrives", lambda: self.accept(folder), seconds=120)
        self.mount = urllib.parse.quote(self.other.send("GET", "mounts")["mounts"][0]["name"])

    def accept(self, id):
        self.other.send("PATCH", f"shares/with-me/{id}", {"state": "accepted"}, status=None)
        return self.other.status == 204

    def flood(self, method, target, body=None, user=None, **headers):
        """Sends a request from many clients at once, and returns a successful answer."""
        def send(client, _):
            try:
                answer = client.send(method, target, body, status=None, **headers)
            except http.client.IncompleteRead:  # A streamed list that gets no memory for a later page is cut off.
                return 429, b""
            return client.status, answer

        answers = dict(each(user or self.user, range(AT_ONCE), send))
        self.check(f"{method} {target[:80]}")
        if set(answers) <= {429, 503}:  # On a slow machine, all may miss their deadlines.
            answers.update(each(user or self.user, [0], send))
        successes = [status for status in answers if status not in (429, 503)]
        assert successes in ([200], [207]), (target[:100], {status: str(answer)[:200] for status, answer in answers.items()})
        return answers[successes[0]]

    def check(self, what):
        assert self.node.processes[1].poll() is None, f"{what} killed the node"
        print(f"{self.node.peak_mib(1)} MiB after {what}")
        assert self.node.peak_mib(1) <= CAP_MIB, what


@pytest.fixture(scope="module")
def lists(tmp_path_factory):
    with capped() as prefix, Cluster(tmp_path_factory.mktemp("lists") / "run", nodes=1, prefix=prefix,
                                     node_options=["--memory", f"{MEMORY_MIB}M"]) as node:
        print("in a cgroup" if prefix else "without a cgroup")
        yield Lists(node)


def test_every_list_of_the_files_api(lists):
    """RouteTests keeps the description equal to the route table, so a new route is requested too."""
    paths = yaml.safe_load((ROOT / "ops/reference/openapi.yaml").read_text())["paths"]
    routes = [path.removeprefix("/v1/") for path, methods in paths.items() if "get" in methods and path.startswith("/v1/")]
    assert NO_LISTS | set(TARGETS) <= set(routes)
    for route in routes:
        if route not in NO_LISTS:
            lists.user.send("POST", "me/reauthenticate", {"password": lists.user.password}, status=None)
            lists.flood("GET", TARGETS.get(route, route).format(**lists.values))
    lists.flood("GET", "shares/with-me", user=lists.other)
    lists.flood("POST", "download-urls", {"files": [{"id": id} for id in lists.files[:1000]]})
    changes = [{"action": "set-attributes", "id": id, "executable": True} for id in lists.files[:1000]]
    assert len(lists.flood("POST", "batch", {"changes": changes})["results"]) == 1000


def test_pages_that_end_by_size_have_every_share_once(lists):
    cursor, grants, links = "", [], []
    while cursor is not None:
        page = lists.user.send("GET", "shares/by-me" + (cursor and f"?cursor={cursor}"))
        assert len(json.dumps(page)) < 8 << 20
        grants += [grant["through"]["id"] for grant in page["grants"]]
        links += [link["file"]["id"] for link in page["links"]]
        cursor = page["next_cursor"]
    assert (len(grants), len(set(grants)), len(links), len(set(links))) == (COUNT + 1,) * 4


def test_every_list_of_ocs(lists):
    """RequestCostTests fails unless each route has a sample in one of these files."""
    samples = "".join((ROOT / "Tests" / name).read_text()
                      for name in ("Fuzzing/requests/webdav.txt", "Testing/SimulationTests/CostSamples.swift"))
    paths = set(re.findall(r"^[ +]*GET (/ocs/v2[^\s|?$]+)(?:[\s|?]|$)", samples, re.MULTILINE))
    assert SHARES in paths
    for path in sorted(path for path in paths if "cleo" not in path and not path.endswith("/filter")):
        answer = lists.flood("GET", f"{path}?term=item&search=user&limit=1000", **ANDROID)
        assert ElementTree.fromstring(answer).findtext("meta/status") == "ok"
    lists.flood("GET", f"{SHARES}/pending", user=lists.other, **ANDROID)


def test_the_apps_get_all_shares_in_one_answer(lists):
    shares = lists.flood("GET", f"{SHARES}?format=json")["ocs"]["data"]
    assert len({share["id"] for share in shares}) == len(shares) == 2 * COUNT + 2
    answer = lists.other.send("GET", f"{SHARES}?subfiles=true&path=/{lists.mount}", **ANDROID)
    assert len(ElementTree.fromstring(answer).findall("data/element")) == 2 * COUNT - 1
    lists.check("the shares in a folder")


def test_every_list_of_webdav_and_link_pages(lists):
    def count(*request):
        return len(ElementTree.fromstring(lists.flood(*request, Depth="1")).findall("{DAV:}response"))

    name = lists.user.name
    assert count("PROPFIND", home(lists.other) + lists.mount, None, lists.other) == 1 + COUNT
    assert count("PROPFIND", f"/remote.php/dav/trashbin/{name}/trash") == 1 + COUNT
    number = int(lists.files[0].partition(":")[2], 36)
    assert count("PROPFIND", f"/remote.php/dav/versions/{name}/versions/{number}") == 1 + COUNT
    assert count("SEARCH", "/remote.php/dav", SEARCH.format(name=name)) > 100
    assert count("REPORT", home(lists.user), FAVORITES) > 100
    assert count("PROPFIND", "/dav/") > 1
    assert b"item1" in lists.flood("GET", lists.page, Accept="text/html")


def test_every_list_of_s3(lists):
    s3, bucket = connect(lists.node), {"Bucket": "lists"}
    s3.create_bucket(**bucket)
    keys = [str(number).ljust(1024, '"') for number in range(1000)]
    each(None, keys, lambda _, key: s3.put_object(Key=key, **bucket))
    uploads = each(None, keys, lambda _, key: s3.create_multipart_upload(Key=key, **bucket)["UploadId"])
    upload = {"Key": keys[0], "UploadId": uploads[0], **bucket}
    each(None, range(1, 1001), lambda _, number: s3.upload_part(PartNumber=number, Body=b"x", **upload))

    def send(_, name):
        with contextlib.suppress(ClientError):
            operation = getattr(s3, re.sub(r"\B(?=[A-Z])", "_", name).lower())
            return operation(**{"ListBuckets": {}, "ListParts": upload}.get(name, bucket))

    names = re.findall(r'"(List\w+)"', (ROOT / "Sources/Edge/S3API/Routes.swift").read_text())
    assert "ListParts" in names
    for name in names:
        assert any(each(None, [name] * AT_ONCE, send)), name
        lists.check(name)


def test_the_trash_of_the_apps_has_every_item(lists):
    user = lists.node.add_user()
    user.timeout_seconds = 300
    ids = batch(user, [{"action": "put", "path": f"{user.name}/{number}", "size": 0} for number in range(11_001)])
    batch(user, [{"action": "delete", "id": result["file"]["id"]} for result in ids])
    answer = user.send("PROPFIND", f"/remote.php/dav/trashbin/{user.name}/trash", status=207, Depth="1")
    assert len(ElementTree.fromstring(answer).findall("{DAV:}response")) == 1 + len(ids)

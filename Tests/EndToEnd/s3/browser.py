"""A browser, headless, at the edges that the environment names: a page of another origin uploads files by
presigned URLs and by a form, and reads them back; then the browser opens a link by itself.

usage: browser.py DIRECTORY PROGRAM      for files of its own; holdfast
"""

import contextlib
import html
import http.server
import json
import os
import queue
import random
import signal
import subprocess
import sys
import threading
import time
import urllib.error
import urllib.parse
import urllib.request

import boto3
from botocore.config import Config

directory, program = sys.argv[1:]
edges = os.environ["HOLDFAST_EDGES"].split(",")
# The browser ends with this process, so all waits end before the test kills it.
deadline = time.monotonic() + 80
SIZES = {"a.txt": 11, "b/c d+é.bin": 300_000, "b/e/f": 2_000_000, "b/empty": 0, "photo.jpg": 70_000}
FORM_FILE, LINKED_FILE = "photo.jpg", "b/e/f"

# What the page does. It reads its plan and the files from its own origin, and reports to it.
PAGE = """<!doctype html>
<meta charset="utf-8">
<script type="module">
function expect(isTrue, text) {
    if (!isTrue) throw new Error(text);
}

async function ask(url, options = {}) {
    const answer = await fetch(url, options);
    const body = new Uint8Array(await answer.arrayBuffer());
    expect(answer.ok, `${answer.status} to ${url}: ${new TextDecoder().decode(body)}`);
    return {status: answer.status, headers: answer.headers, body};
}

function expectEqual(one, two, what) {
    expect(one.length === two.length, `${what} has ${one.length} bytes, not ${two.length}`);
    expect(one.every((byte, index) => byte === two[index]), `${what} has other bytes`);
}

async function upload(file, content) {
    const answer = await ask(file.put, {
        method: "PUT", body: content, headers: {"Content-Type": "text/x-page"}});
    expect(/^"[0-9a-f]{32}"$/.test(answer.headers.get("ETag")), `${file.name}: no entity tag`);
}

async function send(form, file, content) {
    const data = new FormData();
    for (const [name, value] of Object.entries(form.fields)) data.append(name, value);
    data.append("file", new File([content], file.name, {type: "image/jpeg"}));
    const answer = await ask(form.url, {method: "POST", body: data});
    expect(answer.status === 201, `the form was answered with ${answer.status}`);
}

// Ranges come first: afterwards the browser's cache may answer them.
async function expectContent(url, content, what) {
    if (content.length > 0) {
        for (const [range, start, end] of [
            ["bytes=10-19", 10, 20], ["bytes=5-", 5, undefined], ["bytes=-7", -7, undefined]]) {
            const part = await ask(url, {headers: {Range: range}});
            expect(part.status === 206, `${what}: ${range} was answered with ${part.status}`);
            expectEqual(part.body, content.slice(start, end), `${what}, ${range},`);
        }
    }
    expectEqual((await ask(url)).body, content, what);
}

async function play() {
    const plan = await (await fetch("plan.json")).json();
    await Promise.all(plan.files.map(async file => {
        const {body} = await ask("tree/" + file.name.split("/").map(encodeURIComponent).join("/"));
        await (file.put ? upload(file, body) : send(plan.form, file, body));
        await expectContent(file.get, body, file.name);
        if (file.link) await expectContent(file.link, body, `the link to ${file.name}`);
    }));
    const isOpen = await fetch(plan.closed).then(() => true, () => false);
    expect(!isOpen, "the page could read from a bucket that does not name its origin");
}

const outcome = await play().then(() => "as expected", error => String(error));
await fetch("outcome", {method: "POST", body: outcome});
</script>
"""


class PageServer(http.server.SimpleHTTPRequestHandler):
    """Serves the page and its files, and takes what it reports."""

    outcomes = queue.Queue()

    def __init__(self, *arguments):
        super().__init__(*arguments, directory=f"{directory}/site")

    def do_POST(self):
        self.outcomes.put(self.rfile.read(int(self.headers["Content-Length"])).decode())
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


@contextlib.contextmanager
def browser(*words):
    """A browser with a home of its own. It ends with the block, and its crash reporter ends with it."""
    home = f"{directory}/browser"
    os.makedirs(home, exist_ok=True)
    with open(f"{home}/log", "w+", encoding="utf-8", errors="replace") as log:
        process = subprocess.Popen(
            ["chromium", "--headless", "--no-sandbox", f"--user-data-dir={home}/profile",
             "--disable-dev-shm-usage", "--disable-background-networking", "--disable-component-update",
             "--no-proxy-server", "--enable-logging=stderr",
             # It does not know the cluster's authority. Other clients check certificates.
             "--ignore-certificate-errors", *words],
            # A socket's path has 107 bytes at most, so the one for temporary files is short.
            env={**os.environ, "HOME": home, "TMPDIR": directory},
            stdout=subprocess.PIPE, stderr=log, start_new_session=True)
        try:
            yield process
        except BaseException:
            log.seek(0)
            sys.stderr.writelines([line for line in log if "dbus" not in line][-20:])
            raise
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()


def seconds_left():
    return max(0.1, deadline - time.monotonic())


def client(endpoint):
    return boto3.client("s3", endpoint_url=endpoint, config=Config(s3={"addressing_style": "path"}))


def presigned(access, method, key, bucket="pages", **more):
    return access.generate_presigned_url(method, {"Bucket": bucket, "Key": key, **more}, ExpiresIn=600)


def link(key):
    done = subprocess.run([program, "link", "--expires", "10m", "--edges", edges[3], f"pages/{key}"],
                          stdout=subprocess.PIPE, check=True, timeout=seconds_left())
    return done.stdout.decode().strip()


def await_rules(endpoint, origin):
    """Waits until an edge has learned which origins the bucket names."""
    request = urllib.request.Request(f"{endpoint}/pages/a", method="OPTIONS", headers={
        "Origin": origin, "Access-Control-Request-Method": "PUT"})
    while True:
        try:
            return urllib.request.urlopen(request, timeout=seconds_left()).close()
        except urllib.error.HTTPError as error:
            assert error.code == 403 and time.monotonic() < deadline, (endpoint, error.code)
        time.sleep(0.05)


server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), PageServer)
threading.Thread(target=server.serve_forever, daemon=True).start()
origin = f"http://127.0.0.1:{server.server_port}"

s3 = client(edges[1])
# The HTTPS listener of an edge: 400 above its plain one, where `init` puts it.
parts = urllib.parse.urlsplit(edges[2])
secure = client(f"https://{parts.hostname}:{parts.port + 400}")
note = "Grüße an <b>alle</b>"
for bucket in ("pages", "closed"):
    s3.create_bucket(Bucket=bucket)
    s3.put_object(Bucket=bucket, Key="note.txt", Body=note.encode(),
                  ContentType="text/plain; charset=utf-8")
s3.put_bucket_cors(Bucket="pages", CORSConfiguration={"CORSRules": [{
    "AllowedOrigins": [origin], "AllowedMethods": ["GET", "PUT", "POST"], "AllowedHeaders": ["*"],
    "ExposeHeaders": ["ETag"]}]})
for edge in edges[1:4]:
    await_rules(edge, origin)

# Files go in by HTTP and HTTPS in turn, and come out by the other.
contents = {name: random.Random(name).randbytes(size) for name, size in SIZES.items()}
files = []
for number, (name, content) in enumerate(contents.items()):
    path = f"{directory}/site/tree/{name}"
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "wb") as file:
        file.write(content)
    writer, reader = ((s3, secure), (secure, s3))[number % 2]
    files.append({"name": name, "get": presigned(reader, "get_object", name)})
    if name != FORM_FILE:
        files[-1]["put"] = presigned(writer, "put_object", name, ContentType="text/x-page")
    if name == LINKED_FILE:
        files[-1]["link"] = link(name)
form = s3.generate_presigned_post(
    "pages", "${filename}", Fields={"success_action_status": "201"}, ExpiresIn=600,
    Conditions=[{"success_action_status": "201"}, ["content-length-range", 1, 100_000]])
plan = {"files": files, "form": form, "closed": presigned(s3, "get_object", "note.txt", "closed")}
with open(f"{directory}/site/plan.json", "w", encoding="utf-8") as file:
    json.dump(plan, file)
with open(f"{directory}/site/page.html", "w", encoding="utf-8") as file:
    file.write(PAGE)

with browser(f"{origin}/page.html"):
    outcome = PageServer.outcomes.get(timeout=seconds_left())
    assert outcome == "as expected", outcome
for name, content in contents.items():
    assert s3.get_object(Bucket="pages", Key=name)["Body"].read() == content, name

# The simplest case: somebody opens a link.
with browser("--dump-dom", link("note.txt")) as opened:
    shown = opened.communicate(timeout=seconds_left())[0].decode()
    assert html.escape(note) in shown, shown

print("the browser finds everything as it expects")

"""Runs the programs in `ops/examples`. Each is interrupted after one part, and loses its node after the next."""

import hashlib
import os
import re
import runpy
import sys

import pytest
from playwright.sync_api import expect

from support.cluster import ROOT, Cluster
from support.pages import open_page

EXAMPLES = ROOT / "ops/examples"
# Playwright's own interception would answer the preflights in the node's place.
HOLD_SECOND_PART = """{
    const send = fetch;
    let count = 0;
    window.fetch = async (url, options) => {
        if (options.method === "PUT" && ++count === 2) await new Promise(resolve => window.release = resolve);
        return send(url, options);
    };
}"""


@pytest.fixture
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("cluster"), nodes=3) as running:
        yield running


@pytest.fixture
def file(tmp_path):
    """A file of three parts."""
    path = tmp_path / "résumé 1.bin"
    path.write_bytes(os.urandom(10_001_000))
    return path


def expect_resumed_and_shared(log, file, user, recipient):
    assert re.findall(r"Sent part (\d)", log) == ["1", "2"]
    assert f"{user.url} failed" in log and f"Changed: {file.name}" in log
    stored = user.at(1).send("GET", f"/files/{hashlib.sha256(file.read_bytes()).hexdigest()}")
    assert recipient.at(2).send("GET", f"/files/{stored['id']}")["name"] == file.name


def test_the_guide_quotes_the_examples():
    quotes = dict(re.findall(r"^```(py|js)\n(.*?)^```$", (ROOT / "ops/guide/api.md").read_text(), re.M | re.S))
    for language in ("py", "js"):
        assert quotes[language] in (EXAMPLES / f"transfer.{language}").read_text()


def test_the_python_example_resumes_and_survives_a_killed_node(cluster, user, file, monkeypatch):
    recipient = cluster.add_user()
    monkeypatch.setenv("NODES", f"{cluster.url(0)} {cluster.url(1)}")
    monkeypatch.setenv("PASSWORD", user.password)
    monkeypatch.setenv("no_proxy", "*")

    def run(path):
        lines = []

        def printed(line):
            lines.append(line)
            if line == "Sent part 0" and path == file:
                raise SystemExit("interrupted")
            if line == "Sent part 1":
                cluster.kill(1)

        monkeypatch.setattr(sys, "argv", ["transfer.py", user.name, str(path), recipient.name])
        runpy.run_path(str(EXAMPLES / "transfer.py"), {"print": printed}, "__main__")
        assert path.with_name(f"{path.name}.copy").read_bytes() == path.read_bytes()
        return "\n".join(lines)

    with pytest.raises(SystemExit, match="interrupted"):
        run(file)
    expect_resumed_and_shared(run(file), file, user, recipient)

    other = file.rename(file.with_name("other.bin"))
    assert "Sent" not in run(other)
    other.write_bytes(b"")
    run(other)


def test_the_browser_example_resumes_and_survives_a_killed_node(cluster, user, file, browser):
    recipient = cluster.add_user()
    fields = {"Nodes": f"{cluster.url(0)} {cluster.url(1)}", "Username": user.name, "Password": user.password,
              "Share with": recipient.name}
    with open_page(browser, EXAMPLES, "transfer.html") as page:
        page.add_init_script(HOLD_SECOND_PART)
        log = page.get_by_role("log")
        for index in (0, 1):
            page.reload()
            for label, value in fields.items():
                page.get_by_label(label).fill(value)
            page.get_by_label("File").set_input_files(file)
            page.get_by_role("button", name="Upload").click()
            expect(log).to_contain_text(f"Sent part {index}", timeout=30_000)
        cluster.kill(1)
        page.evaluate("release()")
        expect(log).to_contain_text("Changed", timeout=60_000)

        with page.expect_download() as download:
            page.get_by_role("link", name="Download").click()
        assert download.value.path().read_bytes() == file.read_bytes()
        expect_resumed_and_shared(log.inner_text(), file, user, recipient)

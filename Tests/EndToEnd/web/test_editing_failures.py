"""No typed character is lost or doubled when nodes or the network fail, and typing is fast and cheap."""

import re
import statistics
import time
import urllib.request

import pytest
from playwright.sync_api import expect

from support.cluster import wait_for
from web.editing import SharedFile, go_to_line_end, write

pytestmark = pytest.mark.long

# Edges report the traffic of new users after this long.
USAGE_SECONDS = 30
# Records when each character first appears. All browsers have this machine's clock.
RECORD_ARRIVALS = """node => {
    window.arrivals = {};
    node.CodeMirror.on("change", (_, {text}) => [...text.join("")].forEach(char => arrivals[char] ??= Date.now()));
}"""
# Inserts five characters a second, without the delays of the test's connection to the browser.
TYPE = """(node, {chars, start}) => [...chars].forEach((char, index) =>
    setTimeout(() => node.CodeMirror.replaceSelection(char), start - Date.now() + 200 * (index + Math.random() / 2)))"""


class Typists:
    """Each editor types numbers in a line of their own."""

    def __init__(self, editors):
        self.editors, self.line = editors, ""
        for line, editor in enumerate(editors):
            go_to_line_end(editor, line)

    def type(self, words=5):
        for _ in range(words):
            word = f"{len(self.line)} "
            self.line += word
            for editor in self.editors:
                write(editor, word)

    @property
    def text(self):
        return "\n".join(f"{line}:{self.line}" for line in range(len(self.editors)))


def test_typing_continues_while_the_editors_edges_and_two_nodes_are_killed(own_cluster, sign_in):
    file = SharedFile(own_cluster, sign_in, b"0:\n1:", "plan.txt")
    # A page may contact only the edges that are known when it loads.
    own_cluster.wait_at_every_edge("all edges are known", lambda url: urllib.request.urlopen(
        f"{url}/ui/edges.json", timeout=10).read().count(b"http") >= 4)
    typists = Typists(file.edit_together(1, 2))
    # The editors' edges die first. In the end every node has died, and so has the one with the relay.
    for victims in (2, 3), (1, 4), (5, 2):
        for node in victims:
            typists.type()
            own_cluster.kill(node)
        typists.type()
        file.owner = file.owner.at(min(set(own_cluster.nodes) - set(victims)) - 1)
        file.expect_everywhere(typists.text, *typists.editors, seconds=90)
        own_cluster.start(*victims)


def test_a_minute_offline_is_merged_with_what_the_other_saved(shared_file):
    file = shared_file(b"0:\n1:")
    ada, bob = file.edit_together(0, 1)
    typists = Typists([ada, bob])
    typists.type()
    ada.context.set_offline(True)
    end = time.monotonic() + 60
    while time.monotonic() < end:
        typists.type(1)
        bob.expect_saved()
    expect(ada.text("Your changes are kept in this browser")).to_be_visible()
    assert typists.text not in (ada.edited_text, bob.edited_text)
    ada.context.set_offline(False)
    file.expect_everywhere(typists.text, ada, bob, seconds=60)


def proposed_commands(cluster):
    pages = (urllib.request.urlopen(f"http://{cluster.setting(node, 'admin')}/metrics", timeout=10).read().decode()
             for node in cluster.nodes)
    return sum(float(count) for page in pages
               for count in re.findall(r"^holdfast_meta_commands_proposed_total\S* (\S+)$", page, re.M))


def command_rate(cluster, seconds):
    before = proposed_commands(cluster)
    time.sleep(seconds)
    return (proposed_commands(cluster) - before) / seconds


def test_ten_editors_at_five_edges_type_for_a_command_a_second(own_cluster, sign_in):
    """Ten browsers can saturate one machine, so their latency is only printed. test_editing_peer.py bounds the cluster's."""
    file = SharedFile(own_cluster, sign_in, b"\n" * 9, "plan.txt")
    editors = file.edit_together(*[*range(5)] * 2)
    lines = ["".join(chr(0x4E00 + 100 * line + key) for key in range(100)) for line in range(10)]
    fields = [editor.page.locator(".CodeMirror") for editor in editors]
    for line, editor in enumerate(editors):
        go_to_line_end(editor, line)
        fields[line].evaluate(RECORD_ARRIVALS)
        editor.page.set_default_timeout(120_000)
    # Signing in and sharing cause commands for a while: audit entries, notifications and reports of usage.
    after_setup, idle = command_rate(own_cluster, USAGE_SECONDS), command_rate(own_cluster, USAGE_SECONDS)
    # All begin at once. Otherwise the first ones may keep the machine too busy to start the last.
    begin = time.time() + 10
    for field, chars in zip(fields, lines, strict=True):
        field.evaluate(TYPE, {"chars": chars, "start": begin * 1000})
    time.sleep(max(0, begin - time.time()))
    commands, start = proposed_commands(own_cluster), time.monotonic()
    wait_for("the last key", lambda: time.sleep(1) or len(editors[0].edited_text) == 1009, seconds=120)
    file.expect_everywhere("\n".join(lines), *editors, seconds=60)
    rate = (proposed_commands(own_cluster) - commands) / (time.monotonic() - start)
    arrivals = [editor.page.evaluate("arrivals") for editor in editors]
    latency = statistics.median(other[char] - own[char] for own, chars in zip(arrivals, lines, strict=True)
                                for char in chars for other in arrivals if other is not own)
    print(f"median latency: {latency} ms; Raft commands a second: {after_setup:.2f} after the setup, {idle:.2f} idle, "
          f"{rate:.2f} while typing, which thus adds {rate - idle:.2f}")
    # Open tabs make their edges report traffic, whether or not anyone types.
    assert 0 < rate - idle <= 1

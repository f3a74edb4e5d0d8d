"""The editor's text field and its binding to Yjs, with real input events but without a server."""

import random
import subprocess

import pytest

from support.cluster import ROOT

# Two sessions whose sockets are joined. Their clock stands still, so they never save. Only Ada has a text field.
PAGE = """
    import * as Y from "./vendor/yjs.js";
    import {CodeMirror} from "./vendor/codemirror.js";
    import {EditingSession} from "./editing/session.js";
    import {bindText} from "./editing/text-binding.js";
    import {TextField} from "./editing/text-field.js";
    window.start = content => {
        const sockets = [1, 0].map(other => ({
            bufferedAmount: 0, send: frame => queueMicrotask(() => sockets[other].onmessage({data: frame.buffer}))}));
        const version = {
            id: "1", bytes: new TextEncoder().encode(content), encoding: {name: "utf-8"}, saveIDs: [],
            state: new Uint8Array()};
        const [ada, bob] = sockets.map((socket, index) => new EditingSession({
            Y, server: {connect: () => socket}, storage: {length: 0},
            clock: {now: () => 0, random: () => index / 2, after: () => () => {}}}, version));
        sockets.forEach((socket, you) => socket.onmessage({data: JSON.stringify({you, members: [{id: 0}, {id: 1}]})}));
        const field = new TextField(CodeMirror, document.body, true);
        bindText(field, ada);
        Object.assign(window, {view: field.view, bob});
        view.focus();
    };
"""


@pytest.fixture(scope="module")
def script():
    return subprocess.run(
        ["esbuild", "--bundle", "--loader:.css=text"], input=PAGE, cwd=ROOT / "Sources/Web/app", check=True,
        env={"PATH": "/usr/bin", "NODE_PATH": "/usr/share/nodejs"}, stdout=subprocess.PIPE, text=True).stdout


class Field:
    def __init__(self, visitor, text, start, end):
        self.page, self.keyboard = visitor.page, visitor.page.keyboard
        self.devtools = visitor.context.new_cdp_session(self.page)
        self.page.evaluate("start", text)
        self.select(start, end)

    def select(self, start, end=None):
        self.page.evaluate("ends => view.setSelection(...ends.map(end => view.posFromIndex(end)))", [start, end or start])

    def compose(self, text, **replaced):
        self.devtools.send("Input.imeSetComposition",
                           {"text": text, "selectionStart": len(text), "selectionEnd": len(text), **replaced})

    def remote(self, index, text="", deleted=0):
        self.page.evaluate("change => bob.edit([change])", {"from": index, "to": index + deleted, "insert": text})

    @property
    def text(self):
        """The text, which must be the same in the editor and for Bob."""
        shown, shared = self.page.evaluate("[view.getValue(), bob.text]")
        assert shown == shared
        return shown


@pytest.fixture
def field(visit, script):
    def create(text, start, end=None):
        visitor = visit("about:blank")
        visitor.page.evaluate(f"() => {{ {script} }}")
        return Field(visitor, text, start, end)

    return create


@pytest.mark.parametrize(("remote", "expected"), [
    ((0, "xyz"), "xyzab日本!cd"), ((2, "xyz"), "ab日本!xyzcd"), ((0, "x\ny\n"), "x\ny\nab日本!cd"),
    ((1, "", 2), "a日本!d"), ((0, "", 4), "日本!")])
def test_a_composition_survives_a_remote_change(field, remote, expected):
    ada = field("abcd", 2)
    ada.compose("に")
    ada.remote(*remote)
    ada.compose("にほん")
    ada.keyboard.insert_text("日本")
    ada.keyboard.type("!")
    assert ada.text == expected


def test_a_cancelled_composition_leaves_nothing_and_holds_nothing_back(field):
    ada = field("ab", 2)
    ada.compose("ni")
    ada.remote(0, "x")
    ada.compose("")
    assert ada.text == "xab"
    ada.keyboard.type("c")
    assert ada.text == "xabc"


def test_a_phone_keyboard_corrects_a_word_in_which_another_user_types(field):
    ada = field("teh end", 3)
    ada.compose("teh", replacementStart=0, replacementEnd=3)
    ada.remote(2, "X")
    ada.keyboard.insert_text("the")
    assert ada.text == "tXhe end"


def test_an_idle_composition_is_committed_so_that_remote_changes_appear(field):
    ada = field("ab", 2)
    ada.page.clock.install()
    ada.compose("word")
    ada.remote(0, "x")
    ada.page.clock.run_for(10_000)
    assert ada.text == "xabword"


def test_korean_syllables_replace_a_selection_and_are_undone_without_their_parts(field):
    ada = field("one\ntwo", 1, 6)
    for steps in ("ㅎ하한", "ㄱ그글"):
        for step in steps:
            ada.compose(step)
        ada.keyboard.insert_text(step)
    assert ada.text == "o한글o"
    for _ in range(3):
        ada.keyboard.press("Control+z")
        assert not set(ada.text) & set("ㅎ하ㄱ그")
    assert ada.text == "one\ntwo"


@pytest.mark.parametrize("before", ["\t", "a\u00a0", "\u200b", "a  ", "שלום ", "😀", "**a**", "\n"])
def test_a_composition_leaves_its_neighbors_alone(field, before):
    ada = field(f"x\u00a0y\n{before}\n\u00a0\tz", 4 + len(before.encode("utf-16-le")) // 2)
    ada.compose("に")
    ada.keyboard.insert_text("日")
    assert ada.text == f"x\u00a0y\n{before}日\n\u00a0\tz"


def test_surrogate_pairs_stay_whole(field):
    ada = field("😀", 2)
    ada.compose("😁", replacementStart=0, replacementEnd=2)
    ada.keyboard.insert_text("😁")
    assert ada.text == "😁"
    ada.devtools.send("Input.dispatchKeyEvent", {"type": "char", "text": "🎉"})
    ada.page.evaluate("""["\\ud83d", "\\ude80"].forEach(data => view.getInputField().dispatchEvent(
        new InputEvent("beforeinput", {inputType: "insertText", data, cancelable: true})))""")
    assert ada.text == "😁🎉🚀"
    ada.keyboard.press("Backspace")
    assert ada.text == "😁🎉"


def test_a_paste_at_two_cursors_has_plain_line_breaks(field):
    ada = field("a\nb", 1)
    ada.page.evaluate("""() => {
        view.addSelection({line: 1, ch: 1});
        const clipboardData = new DataTransfer();
        clipboardData.setData("text/plain", "1\\r\\n2\\r3");
        view.getInputField().dispatchEvent(new ClipboardEvent("paste", {clipboardData, cancelable: true}));
    }""")
    assert ada.text == "a1\n2\n3\nb1\n2\n3"


@pytest.mark.parametrize("composes", [False, True])
def test_typing_goes_to_a_cursor_that_is_scrolled_far_away(field, composes):
    text = "line\n" * 3_000
    ada = field(text, 2)
    ada.page.evaluate("view.scrollTo(0, 1e6)")
    ada.page.wait_for_function("view.getViewport().from > 0")
    if composes:
        ada.devtools.send("Input.dispatchKeyEvent", {"type": "rawKeyDown", "windowsVirtualKeyCode": 229, "key": "Process"})
        ada.compose("k")
        ada.keyboard.insert_text("x")
    else:
        ada.keyboard.type("x")
    assert ada.text == "lix" + text[2:]
    ada.keyboard.press("Control+a")
    ada.keyboard.type("y")
    assert ada.text == "y"


def test_undo_takes_back_only_ones_own_changes(field):
    ada = field("", 0)
    ada.keyboard.insert_text("mine")
    ada.remote(2, "BOB")
    ada.keyboard.press("Control+z")
    ada.keyboard.press("Control+z")
    assert ada.text == "BOB"
    ada.keyboard.press("Control+y")
    assert ada.text == "miBOBne"


def test_random_input_and_remote_changes_keep_every_character_once(field):
    ada, chance = field("a\tb\nשלום\n", 0), random.Random(1)
    chars = (chr(code) for code in range(0x4E00, 0x5E00))
    typed = list(ada.text)

    def char():
        typed.append(next(chars))
        return typed[-1]

    for _ in range(60):
        length = len(ada.text)
        ada.select(chance.randint(0, length))
        if chance.random() < .7:
            ada.compose("k")
        for _ in range(chance.randrange(3)):
            ada.remote(chance.randint(0, length), char())
        ada.keyboard.insert_text(char())
        assert sorted(ada.text) == sorted(typed)

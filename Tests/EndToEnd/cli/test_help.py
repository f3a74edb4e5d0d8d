"""The help, the messages and the guides name only commands, help pages and options that exist."""

import functools
import re
import subprocess

import pytest

from support.cluster import PROGRAM, ROOT

pytestmark = pytest.mark.ci

OPTION = r"(?<![\w-])--[a-z][a-z0-9-]*[a-z0-9]"
# A command and its arguments, up to the punctuation that ends it.
MENTION = re.compile(r"(?<![\w/.$-])holdfast ([a-z][a-z-]*)\b(?![=/])"
                     r"((?: (?!holdfast)[^\s,;:`\"|#&()<>]*[^\s,;:`\"|#&()<>.])*)")


@functools.cache
def output(*arguments):
    return subprocess.run([PROGRAM, *arguments], capture_output=True, text=True, check=True).stdout


@pytest.fixture(scope="module")
def commands():
    """The options of each command, which the completion script takes from the parsers."""
    found = re.findall(r"([a-z-]+)\)\s+options='(.*)'", output("completion", "bash"))
    return {name: set(options.split()) for name, options in found if name != "help"}


@pytest.fixture(scope="module")
def pages(commands):
    return {name: output("help", name) for name in [*commands, *output("help").partition("Help topics:")[2].split()]}


def mistakes(text, commands, pages):
    """Returns the commands in `text` that can't work."""
    def works(name, words):
        if name == "help":
            return not words.split() or not words.split()[0].islower() or words.split()[0].strip("'") in pages
        return name == "version" or name in commands and set(re.findall(OPTION, words)) <= commands[name]

    return [mention[0] for mention in MENTION.finditer(text) if not works(*mention.groups())]


def test_wrong_commands_pages_and_options_are_noticed(commands, pages):
    wrong = ["holdfast upload a", "holdfast help sharing", "holdfast ls PATH --deep"]
    assert mistakes("; ".join([*wrong, "holdfast ls PATH --long"]), commands, pages) == wrong


def test_the_help_describes_only_what_exists(commands, pages):
    every_option = set().union(*commands.values())
    for name, page in pages.items():
        assert mistakes(page, commands, pages) == [], name
        assert set(re.findall(OPTION, page)) <= every_option, name
        described = re.findall(rf"^  (?:-\w+, )?({OPTION})", page, re.M)
        assert set(described) <= commands.get(name, every_option), name
        assert len(page.splitlines()) <= 24 and max(map(len, page.splitlines())) <= 80, name


def test_messages_suggest_only_commands_that_exist(commands, pages):
    code = "\n".join(file.read_text() for file in ROOT.glob("Sources/**/*.swift"))
    code = re.sub(r'"\s+\+ "', "", re.sub(r"^ *//.*", "", code, flags=re.M))
    # Labels of keys and formats begin with the program's name too, and prose has it as a noun.
    code = re.sub(r"holdfast (simulated|founding|chunk|master key|sealed|executable|process|release)", "", code)
    assert mistakes(re.sub(r"\\\([^()]*\)", "X", code), commands, pages) == []


def test_guides_use_only_commands_that_exist(commands, pages):
    files = [ROOT / "README.md", *ROOT.glob("ops/guide/*.md"), *ROOT.glob("ops/reference/*.md")]
    quoted = [text for file in files for text in re.findall(r"(?:^|`)(holdfast [^`\n]*)", file.read_text(), re.M)]
    assert quoted and mistakes("\n".join(quoted), commands, pages) == []

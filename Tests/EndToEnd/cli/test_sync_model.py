"""The model that judges the histories of sync agents accepts correct ones, and rejects those of broken agents."""

import pytest

from cli.sync_model import Read, Stable, Write, explained_length

pytestmark = pytest.mark.ci

# All three devices have "a".
SYNCED = [Write(0, "a", None), Stable("a")]
CONCURRENT = [*SYNCED, Write(0, "b", "a"), Write(1, "c", "a")]

CORRECT = {
    "an edit reaches devices at different times": [
        *SYNCED, Write(0, "b", "a"), Read(1, "b"), Read(2, "a"), Stable("b")],
    "a device skips a value": [
        *SYNCED, Write(0, "b", "a"), Write(0, "c", "b"), Read(1, "a"), Read(1, "c"), Stable("c")],
    "an edit of the latest value is no conflict": [*SYNCED, Write(0, "b", "a"), Write(1, "c", "b"), Stable("c")],
    "the first to arrive keeps the name": [*CONCURRENT, Read(2, "b"), Stable("b", {"c"})],
    "the second to arrive takes the name": [*CONCURRENT, Read(2, "b"), Stable("c", {"b"})],
    "three concurrent edits": [*CONCURRENT, Write(2, "d", "a"), Stable("c", {"b", "d"})],
    "an edit is deleted after its rival was copied": [*CONCURRENT, Write(1, None, "c"), Stable("b", {"b"})],
    "a rival is edited after it was copied": [*CONCURRENT, Write(0, "d", "b"), Stable("c", {"b", "d"})],
    "equal content is no conflict": [*SYNCED, Write(0, "b", "a"), Write(1, "b", "a"), Stable("b")],
    "a deletion spreads": [*SYNCED, Write(0, None, "a"), Stable(None)],
    "an edit beats an earlier deletion": [*SYNCED, Write(0, None, "a"), Read(2, None), Write(1, "b", "a"), Stable("b")],
    "an edit beats a later deletion": [*SYNCED, Write(0, "b", "a"), Read(2, "b"), Write(1, None, "a"), Stable("b")],
    "a slow download installs an old value": [
        *SYNCED, Write(0, "b", "a"), Write(0, "c", "b"), Read(1, "c"), Read(2, "a"), Read(2, "b"), Stable("c")],
}

# In each of these, only the last event is impossible.
BROKEN = {
    "a value that nobody wrote": [*SYNCED, Read(1, "b")],
    "an edit is reverted": [*SYNCED, Write(0, "b", "a"), Read(0, "a")],
    "an edit never spreads": [*SYNCED, Write(0, "b", "a"), Stable("a")],
    "a device goes back": [*SYNCED, Write(0, "b", "a"), Write(0, "c", "b"), Read(1, "c"), Read(1, "b")],
    "a file disappears for a moment": [*CONCURRENT, Read(1, None)],
    "a concurrent edit is lost": [*CONCURRENT, Stable("c")],
    "one of three concurrent edits is lost": [*CONCURRENT, Write(2, "d", "a"), Stable("c", {"b"})],
    "a concurrent creation is lost": [Write(0, "a", None), Write(1, "b", None), Stable("a")],
    "both edits become conflict copies": [*CONCURRENT, Stable("a", {"b", "c"})],
    "the winner also becomes a conflict copy": [*CONCURRENT, Stable("c", {"b", "c"})],
    "a conflict copy disappears": [*CONCURRENT, Stable("c", {"b"}), Stable("c")],
    "a device conflicts with itself": [*SYNCED, Write(0, "b", "a"), Write(0, "c", "b"), Stable("c", {"b"})],
    "an edit of the latest value conflicts": [*SYNCED, Write(0, "b", "a"), Write(1, "c", "b"), Stable("c", {"b"})],
    "equal content conflicts": [*SYNCED, Write(0, "b", "a"), Write(1, "b", "a"), Stable("b", {"b"})],
    "a deleted file returns": [*SYNCED, Write(0, None, "a"), Stable("a")],
    "a new file returns after its deletion": [Write(0, "a", None), Write(0, None, "a"), Stable("a")],
    "a deletion beats an edit": [*SYNCED, Write(0, "b", "a"), Write(1, None, "a"), Stable(None)],
    "an edit loses the name to a deletion": [*SYNCED, Write(0, None, "a"), Write(1, "b", "a"), Stable(None, {"b"})],
}


@pytest.mark.parametrize("name", CORRECT)
def test_a_correct_history_is_explained(name):
    assert explained_length(CORRECT[name]) == len(CORRECT[name])


@pytest.mark.parametrize("name", BROKEN)
def test_a_broken_history_is_rejected_at_its_impossible_event(name):
    assert explained_length(BROKEN[name]) == len(BROKEN[name]) - 1

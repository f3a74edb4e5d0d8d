"""Signed in, commands start in the user's drive, and behave like coreutils."""

import shutil
import subprocess

import pytest

from cli.shell import FAILED, NOT_FOUND, USAGE
from support.cluster import unique, wait_for
from support.sync_client import contents


def create_tree(folder):
    for name in ("a.txt", "b.txt", "dir/one", "dir/sub/two", "docs/old", "docs/dir/kept"):
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(name)
    (folder / "dir/empty").mkdir()
    return folder


def snapshot(folder):
    return {str(path.relative_to(folder)): path.is_dir() or path.read_text() for path in folder.rglob("*")}


COPIES = ["a.txt new", "a.txt b.txt", "a.txt docs", "a.txt b.txt docs/", "a.txt b.txt nowhere", "dir fresh",
          "dir/ docs", "dir/. docs", "dir a.txt", "a.txt b.txt/", "dir/empty docs", "missing docs"]
OTHERS = ["mkdir new", "mkdir new", "mkdir x/y", "mkdir -p x/y new", "mkdir -p a.txt", "mv a.txt docs", "mv dir x",
          "mv x/dir/ renamed/", "mv b.txt b.txt", "mv x x/y", "cp -r x x", "mv renamed b.txt", "rm docs",
          "rm missing b.txt", "rm -f missing", "rm docs/old/", "rm -r .", "rm -rf x", "rm renamed/sub/two"]


@pytest.mark.parametrize("command", ["put", "get", "cp", "others"])
def test_commands_have_the_results_of_coreutils(ada, command):
    source, model = create_tree(ada.home / "source"), create_tree(ada.home / "model")
    ada.run("put", "source/.")
    result = shutil.copytree(source, ada.home / "result") if command == "get" else ada.home / "result"
    for line in OTHERS if command == "others" else COPIES:
        *sources, target = words = line.split()
        local = [f"{source}/{name}" for name in sources]
        ours, theirs = {
            "put": (["put", *local, target], ["cp", "-r", *local, target]),
            "get": (["get", *sources, f"result/{target}"], ["cp", "-r", *local, target]),
            "cp": (["cp", "-r", *words], ["cp", "-r", *words]),
            "others": (words, words)}[command]
        if line == "cp -r x x":
            theirs = ["false"]  # cp notices only after it has copied a part.
        expected, actual = subprocess.run(theirs, cwd=model, capture_output=True), ada.attempt(*ours)
        assert (actual.returncode == 0) == (expected.returncode == 0), actual
    if command != "get":
        ada.run("get", ".", result)
    assert snapshot(result) == snapshot(model)


def test_put_creates_folders_and_never_a_bucket(ada):
    ada.allow_buckets()
    ada.run("put", ada.write("README.md", "hello"), "documents/")
    assert ada.run("cat", "documents/README.md") == ada.run("cat", f"/{ada}/documents/README.md") == "hello"
    assert "no such drive" in ada.stderr(NOT_FOUND, "put", "README.md", "/photos/")
    assert [line["bucket"] for line in ada.json("ls", "/")] == [ada.name]


def test_a_name_in_the_drive_that_is_also_a_bucket_or_a_shared_drive_is_refused(ada, bob):
    bucket = unique("bucket")
    ada.allow_buckets()
    ada.run("mkdir", "--bucket", bucket)
    bob.run("share", ".", "--with", ada, "--role", "editor")
    ada.find(bob.name)
    ada.run("share", "accept", bob)
    for name in (bucket, bob.name):
        ada.put(f"{name}/file", "there")
        ada.put(f"./{name}/file", "mine")
        assert "ambiguous" in ada.stderr(FAILED, "put", "source", f"{name}/")
        assert ada.run("cat", f"/{name}/file", f"./{name}/file") == "theremine"


def test_a_relative_path_never_means_a_drive_that_was_not_accepted(ada, bob):
    bob.put("file", "theirs")
    bob.run("share", ".", "--with", ada, "--role", "editor")
    ada.find(bob.name)
    ada.put(f"{bob}/file", "mine")
    assert ada.run("cat", f"/{bob}/file", f"{bob}/file", f"./{bob}/file") == "theirsminemine"


def test_ls_lists_names_and_reports_missing_paths(ada, plan):
    assert ada.run("ls") == "notes/\n"
    assert ada.run("ls", "NOTES") == ada.run("ls", "-R", "notes/") == "plan\n"
    assert ada.run("ls", "-l", "notes/plan").split()[2:] == ["5", "notes/plan"]
    assert ada.run("ls", "-lah").split()[2:] == ["5", "B", "notes/"]
    result = ada.attempt("ls", "note", "notes")
    assert (result.returncode, result.stdout) == (NOT_FOUND, "notes:\nplan\n")
    assert "note: no such file or folder" in result.stderr


def test_get_downloads_to_the_current_directory_and_replaces_no_link(ada, plan):
    ada.run("get", "notes/plan")
    ada.run("get", "notes")
    ada.run("get", "notes", "notes")
    assert (ada.home / "plan").read_text() == "first" and contents(ada.home / "notes") == {"plan": b"first"}
    (ada.home / "link").symlink_to("password")
    assert "in the way" in ada.stderr(FAILED, "get", "notes/plan", "link")


def test_other_commands_take_relative_paths(ada, plan):
    for command in ("versions", "link", "share", "locks", "stat", "du"):
        ada.run(command, "notes/plan")
    ada.run("rm", "notes/plan")
    assert ada.run("trash", "restore", "notes/plan") == f"restored {plan}\n"
    for _ in range(2):
        ada.run("sync", "local", "notes", "--once")
    assert (ada.home / "local/plan").read_text() == "first"


def test_search_prints_paths_that_other_commands_accept(ada, plan):
    ada.put("mail/Müller 2026.txt", "dear")
    assert ada.run("cat", ada.run("search", "2026", "muller").strip()) == "dear"
    assert ada.run("search", "muller", "--in", "notes") == ada.run("search", "plan", "--before", "2020-01-01") == ""
    assert [line["path"] for line in ada.json("search", "notes", "--type", "folder")] == [f"{ada}/notes"]


def test_search_finds_a_phrase_in_a_file_and_shows_it(ada):
    ada.put("a.txt", "two\x1b invoices are due")
    wait_for("the file is indexed", lambda: ada.json("search", "invoice", "two"))
    assert ada.run("search", "two invoices") == f"{ada}/a.txt\n"
    assert ada.run("search", "invoices two") == ada.run("search", "--names", "invoices") == ""
    assert ada.run("search", "-l", "invoice").endswith("a.txt\n    two *invoices* are due\n")
    assert {"text": "due", "match": True} in ada.json("search", "due")[0]["snippet"]


def test_search_succeeds_with_a_note_if_a_document_is_damaged(ada):
    ada.put("a.pdf", "damaged")
    wait_for("the note", lambda: "couldn't be searched" in ada.stderr(0, "search", "invoice"))


def test_search_names_a_shared_item_whose_path_is_an_id(ada, bob):
    bob.put("budget.txt", "sums")
    bob.run("share", "budget.txt", "--with", ada)
    ada.api.send("PATCH", f"shares/with-me/{ada.find('budget.txt')}", {"state": "accepted"}, status=204)
    [found] = ada.json("search", "budget")
    assert found["name"] == "budget.txt"
    assert ada.run("search", "-l", "budget").endswith(f"  {found['path']}  (budget.txt)\n")
    assert ada.run("search", "budget") == f"{found['path']}\n"


def test_link_help_shows_how_to_request_files(ada):
    assert "--upload [--label TEXT]" in ada.run("link", "--help")


def test_whoami_shows_the_user_and_a_quota_that_was_given_with_a_unit(new_shell):
    ada = new_shell("ada", "--quota", "5GB")
    assert ada.json("whoami")[0]["quotaBytes"] == 5 * 10**9
    assert ada.name in ada.run("whoami") and "0 B of 5.0 GB" in ada.run("whoami")


def test_mistyped_commands_get_suggestions(ada):
    for words, meant in [("serach x", "search"), ("upload x", "put"), ("help path", "paths"),
                         ("trash restor x", "restore"), ("sync puase x", "pause"), ("rm --recusive x", "--recursive"),
                         ("bucket key craete x", "key create")]:
        assert f"did you mean '{meant}'?" in ada.stderr(USAGE, *words.split())


def test_no_command_takes_a_mistyped_word_for_an_empty_result(ada, notes):
    ada.allow_buckets()
    bucket = f"{ada}-box"
    ada.run("mkdir", "--bucket", bucket)
    commands = ["sync pause", "sync resume", "sync trash", f"ls /{bucket}/lsit", f"versions /{bucket}/lsit",
                f"du /{bucket}/lsit"]
    commands += [f"{command} lsit" for command in (
        "trash", "trash list", "ls", "du", "stat", "cat", "get", "rm", "versions", "locks", "share", "link", "link --list",
        "audit", "rewind", "search a --in", "team", "user", "key", "cache", "scrub", "backup", "slots", "layout", "node",
        "upgrade", "log-level", "completion", "help", "export", "verify", "sync", "sync status")]
    assert [command for command in commands if ada.attempt(*command.split()).returncode == 0] == []
    assert "trash list PATH" in ada.stderr(0, "trash", "list")
    ada.run("sync", "folder", notes, "--once")
    ada.stderr(NOT_FOUND, "sync", "resolve", "folder/lsit", "--keep", "copy")
    ada.stderr(NOT_FOUND, "sync", "trash", "folder/lsit")


def test_a_folder_is_not_moved_into_itself_under_another_spelling(ada):
    source = create_tree(ada.home / "source")
    ada.run("put", "source/.")
    for *words, reason in ("dir/.", "DIR", "the same"), ("dir", "DIR/sub/in", "itself"):
        assert reason in ada.attempt("mv", "--exclude", "q", *words).stderr
    ada.run("get", ".", "result")
    assert snapshot(ada.home / "result") == snapshot(source)
    assert "no files" not in ada.stderr(0, "get", "dir/empty", "empty")


def test_a_stream_that_was_stored_in_parts_is_read_back(ada):
    text = "0123456789abcdef" * 1_100_000
    ada.run("put", "-", "stream", stdin=text)
    assert len(ada.run("cat", "stream")) == len(text)

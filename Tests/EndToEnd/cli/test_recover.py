"""Causes the disasters of `ops/guide/recover.md`, and runs its commands as they are written."""

import contextlib
import hashlib
import os
import re
import shutil
import signal
import subprocess

import pytest

from support.cluster import PROGRAM, ROOT, Client, Cluster, free_base_port, wait_for
from support.restored_voter import lose_write

LARGE = os.urandom(9_000_000)
FILES = {"drives/ada/notes/Grüße & <more>.txt": b"hello", "drives/ada/large": LARGE, "drives/crew/plan": b"plan"}


class Operator:
    """Follows sections of the guide on the machine of a cluster's first node."""

    def __init__(self, stack, cluster, home):
        self.stack, self.cluster, self.home = stack, cluster, home
        node, self.port = cluster.directory / "node-1", free_base_port()
        self.data, self.identity, self.export = node / "data", node / "identity", home / "export"
        (home / "holdfast").symlink_to(PROGRAM)
        self.env = {
            "HOME": home, "PATH": f"{home}:{os.environ['PATH']}", "DATA": self.data, "IDENTITY": self.identity,
            "KEYS": shutil.copy(self.identity / "master.keys", home), "BACKUP": home / "backup", "EXPORT": self.export,
            "container": "tests", "NEW_IDENTITY": home / "new/identity", "RECOVERY": home / "recovery-key",
            "CLUSTER": cluster.directory, "NEW": home / "new", "URL": f"http://127.0.0.1:{self.port + 1}",
            "HOLDFAST_SPACE_WARNING_PERCENT": "100"}

    def follow(self, heading, status=0):
        """Runs a section's commands, and returns what they printed."""
        section = (ROOT / "ops/guide/recover.md").read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
        commands = re.findall(r"^ {4,}(\S.*)$", section, re.MULTILINE)
        assert commands
        output = ""
        for line in commands:
            if line.startswith("holdfast server"):
                self.serve(line)
            elif line.startswith(("holdfast status", "holdfast put")):
                # Copies take a while, and a new team member's access a second.
                output += wait_for(line, lambda: self.run(line, None), seconds=60)
            else:
                output += self.run(line, status)
        return output

    def run(self, line, status=0):
        """Returns a command's output. If `status` is None, the command may fail, and then returns nothing."""
        result = subprocess.run(["bash", "-uc", line], cwd=self.home, env=self.env, capture_output=True, text=True, timeout=120)
        assert status in (None, result.returncode), result
        return result.stdout + result.stderr if result.returncode == (status or 0) else ""

    def serve(self, line):
        if "$NEW" in line:
            for name, offset in {"http": 1, "admin": 101, "peer": 201, "https": 401}.items():
                line += f" --{name}-listen 127.0.0.1:{self.port + offset}"
            line += " --host 127.0.0.1"
        with open(self.home / "log", "a") as log:
            process = subprocess.Popen(["bash", "-uc", f"exec {line}"], env=self.env, stdout=log, stderr=log)
        self.stack.callback(process.wait)
        self.stack.callback(process.kill)
        directory = "$NEW" if "$NEW" in line else "$IDENTITY"
        if "$NEW" in line:
            # Until then, commands use the default ports, where `cluster/up` may have started other nodes.
            wait_for("the node has recorded its ports", (self.home / "new/identity/running.conf").exists, seconds=60)
        wait_for("the node is healthy", lambda: self.run(f'holdfast status --dir "{directory}"', None), seconds=60)

    def exported(self):
        return {str(path.relative_to(self.export)): path.read_bytes() for path in self.export.rglob("*") if path.is_file()}

    def sign_in(self, name, password):
        """A session in the new cluster."""
        anonymous = Client(None, url=self.env["URL"])
        token = anonymous.send("POST", "sessions", {"username": name, "password": password}, status=201)["token"]
        return Client(None, token, url=self.env["URL"])


@pytest.fixture
def operator(tmp_path):
    """Starts a cluster that has `FILES`, and returns its operator and the user ada."""
    def create(nodes):
        cluster = stack.enter_context(Cluster(tmp_path / "old", nodes=nodes))
        ada = cluster.sign_in("ada", cluster.admin("user", "add", "ada", "--administrator"))
        ada.send("POST", "teams", {"name": "crew"}, status=201)
        ada.send("PUT", "teams/crew/members/ada", {"role": "editor"}, status=None)
        wait_for("ada has the team's drive", lambda: "id" in ada.send("GET", "files?path=crew", status=None))
        for path, content in FILES.items():
            ada.send("PUT", f"content/{path.removeprefix('drives/')}?parents=true", content, status=201)
        return Operator(stack, cluster, tmp_path), ada

    with contextlib.ExitStack() as stack:
        yield create


def snapshot(directory):
    return {path: (path.stat().st_mtime_ns, path.is_file() and hashlib.sha256(path.read_bytes()).digest())
            for path in directory.rglob("*")}


def assert_has_files(user):
    for path, content in FILES.items():
        assert user.send("GET", f"content/{path.removeprefix('drives/')}") == content


def test_a_restored_snapshot_starts_a_new_generation(operator, tmp_path):
    operator, ada = operator(nodes=1)
    cluster = operator.cluster
    cursor = ada.send("GET", "changes?folder=ada:1")["cursor"]
    cluster.kill(1)
    subprocess.run(["cp", "-a", operator.data, tmp_path / "snapshot"], check=True, timeout=60)
    cluster.start(1)
    ada.send("PUT", "content/ada/later", b"later", status=201)
    cluster.kill(1)
    shutil.rmtree(operator.data)
    (tmp_path / "snapshot").rename(operator.data)

    operator.follow("Restore a snapshot")

    assert_has_files(ada)
    ada.send("GET", "content/ada/later", status=404)
    assert ada.send("GET", f"changes?folder=ada:1&since={cursor}")["reset"]


def test_files_survive_the_loss_of_two_of_three_nodes(operator, tmp_path):
    operator, ada = operator(nodes=3)
    cluster = operator.cluster
    ada.send("PUT", "content/ada/old?modified_at=2001-02-03T04:05:06Z", b"old", status=201)
    subprocess.run([PROGRAM, "put", "-", "photos/2026/cat"], input=b"cat", env=cluster.env, check=True, timeout=60)
    assert "is in use" in operator.follow("A majority of nodes is lost", status=1)
    # From here on, node 1 is part of every majority, so a write to a group makes it catch up.
    cluster.kill(3)
    ada.send("PUT", "content/ada/last", b"last", status=201)
    ada.send("PUT", "content/crew/plan", b"plan")
    subprocess.run([PROGRAM, "put", "-", "photos/2026/cat"], input=b"cat", env=cluster.env, check=True, timeout=60)
    for node in (1, 2):
        cluster.kill(node)
    before = snapshot(operator.data)

    assert re.search(r"^group 1: entry \d+, 20", operator.follow("A majority of nodes is lost"), re.MULTILINE)

    assert snapshot(operator.data) == before
    assert operator.exported() == FILES | {
        "drives/ada/old": b"old", "drives/ada/last": b"last", "buckets/photos/2026/cat": b"cat"}
    assert (operator.export / "drives/ada/old").stat().st_mtime == 981173106
    assert operator.export.stat().st_mode & 0o077 == 0

    operator.follow("Upload exported files")
    restored = operator.sign_in("ada", (tmp_path / "ada.password").read_text().strip())
    wait_for("ada is in the team", lambda: "id" in restored.send("GET", "files?path=crew", status=None))
    assert_has_files(restored)
    assert operator.run("holdfast cat photos/2026/cat") == "cat"


@pytest.mark.long
def test_a_write_that_a_restored_voter_forgot_is_exported(operator):
    operator, ada = operator(nodes=3)
    cluster, content = operator.cluster, os.urandom(1 << 20)
    lose_write(cluster, ada, "ada/lost", content)
    runbook = (ROOT / "ops/guide/runbooks.md").read_text().split("\n## replica_set_aside\n")[1].split("\n## ")[0]
    export, dismiss = re.findall(r"^ {4,}(\S.*)$", runbook, re.MULTILINE)

    def reported():
        status = operator.run('holdfast status --dir "$CLUSTER" || true')
        return "replica_damaged" not in status and re.findall(r"set aside its replica ([\d-]+)", status)

    wait_for("the check fails", reported, seconds=60)
    cluster.kill(1)
    names = [path.name for path in (operator.data / "meta/set-aside").iterdir()]
    for name in names:
        operator.env |= {"REPLICA": name, "EXPORT": operator.export / name}
        operator.export.mkdir(exist_ok=True)
        operator.run(export)
    assert [path.read_bytes() for path in operator.export.glob("*/drives/ada/lost")] == [content]

    cluster.start(1)
    for name in names:
        operator.env |= {"REPLICA": name, "ID": "1", "HOLDFAST_DIR": cluster.directory}
        assert "dismissed" in operator.run(dismiss)
    assert list((operator.data / "meta/set-aside").iterdir()) == []
    wait_for("the check passes", lambda: "replica_set_aside" not in operator.run("holdfast status || true"))


def flip_bit(directory, suffix, text):
    """Flips a bit in the first occurrence of `text` in a file of a RocksDB."""
    path = next(path for path in sorted(directory.glob(f"*{suffix}")) if text in path.read_bytes())
    content = bytearray(path.read_bytes())
    content[content.index(text)] ^= 4
    path.write_bytes(content)


def test_a_flipped_bit_in_the_only_log_costs_only_later_changes(operator):
    operator, ada = operator(nodes=1)
    # These are stored in the log itself, and fill more than the block that RocksDB drops.
    for name in ("hit-by-the-flip", *range(20)):
        ada.send("PUT", f"content/ada/{name}", os.urandom(4000), status=201)
    operator.cluster.kill(1)
    flip_bit(operator.data / "meta/raft", ".log", b"hit-by-the-flip")
    assert "holdfast export" in operator.run('holdfast server --data "$DATA" --identity "$IDENTITY"', status=1)

    output = operator.follow("A single node is damaged", status=1)

    assert re.search(r"cannot read the last changes of group \d+: .* is lost", output)
    assert operator.exported() == FILES


def test_a_state_that_a_start_has_moved_away_is_exported(operator):
    operator, ada = operator(nodes=1)
    cluster, meta = operator.cluster, operator.data / "meta"
    # With this much, the state is flushed and the log truncated, so that the log can't rebuild it.
    for name in range(120):
        ada.send("PUT", f"content/ada/filler-{name}", os.urandom(4000), status=201)
    wait_for("a table", lambda: any(table.stat().st_size > 200_000 for table in meta.glob("state/*/*.sst")))
    ada.send("PUT", "content/ada/filler-last", b"after the truncation", status=201)
    cluster.kill(1, signal.SIGTERM)
    cluster.processes[1].wait()
    table = max(meta.glob("state/*/*.sst"), key=lambda path: path.stat().st_size)
    intact = table.read_bytes()
    table.write_bytes(intact[:-1] + bytes([intact[-1] ^ 1]))
    cluster.start(1, wait=False)
    moved = meta / "damaged" / table.parent.name / table.name
    wait_for("the state is moved", moved.exists)
    cluster.kill(1)
    moved.write_bytes(intact)
    # The kill may come while the node creates the next state.
    (meta / "state" / f"{table.parent.name.partition('-')[0]}-9").mkdir()

    operator.follow("A single node is damaged")

    assert {name: content for name, content in operator.exported().items() if "filler" not in name} == FILES


@pytest.mark.long
def test_a_flipped_bit_in_an_applied_entry_costs_nothing(operator):
    operator, _ = operator(nodes=1)
    operator.cluster.kill(1, signal.SIGTERM)
    operator.cluster.processes[1].wait()
    flip_bit(operator.data / "meta/raft", ".log", b"& <more>")
    shutil.rmtree(operator.data / "index")
    operator.follow("A single node is damaged", status=1)
    assert operator.exported() == FILES


@pytest.mark.long
def test_a_node_gets_back_its_chunks_and_its_master_key(operator):
    operator, ada = operator(nodes=3)
    operator.cluster.kill(1)
    (operator.identity / "master.keys").unlink()
    error = operator.run('holdfast server --data "$DATA" --identity "$IDENTITY"', status=1)
    assert "another meta node" in error and "holdfast init" not in error
    with contextlib.ExitStack() as operator.stack:
        operator.follow("The master key is lost")

    shutil.rmtree(operator.data / "chunks")
    with contextlib.ExitStack() as operator.stack:
        operator.follow("A chunk disk is lost")
        wait_for("the node has its chunks", lambda: sum(
            path.stat().st_size for path in operator.data.glob("chunks/segments/*.segment")) > len(LARGE), seconds=60)
        assert_has_files(ada)

    operator.follow("A majority of nodes is lost")
    assert operator.exported() == FILES


def test_the_master_key_of_another_cluster_is_reported_and_never_used(operator):
    operator, ada = operator(nodes=1)
    operator.cluster.kill(1)
    operator.run("holdfast init --dir other --nodes 1 && cp other/node-1/identity/master.keys $IDENTITY")
    with subprocess.Popen([PROGRAM, "server", "--data", operator.data, "--identity", operator.identity]) as server:
        try:
            wait_for("the alarm", lambda: "has the wrong master.keys" in operator.run('holdfast status --dir "$IDENTITY" || :'))
        finally:
            server.kill()

    with contextlib.ExitStack() as operator.stack:
        operator.follow("The master key is lost")
        assert_has_files(ada)


@pytest.mark.long
def test_a_backup_is_restored_and_exported(operator):
    operator, ada = operator(nodes=1)
    operator.run('holdfast backup generate-key >"$RECOVERY"')
    operator.cluster.admin("backup", "init", "--to", operator.env["BACKUP"], "--recovery-key", operator.env["RECOVERY"])
    operator.cluster.kill(1)
    shutil.rmtree(operator.cluster.directory)

    operator.follow("Everything is lost")

    assert_has_files(operator.sign_in("ada", ada.password))
    assert operator.exported() == {path: content for path, content in FILES.items() if path.startswith("drives/ada/")}

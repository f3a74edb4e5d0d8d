"""Manages a cache node with `cluster/up` and the command line."""

import os
import re
import subprocess
import urllib.request

import pytest

from support.cluster import PROGRAM, ROOT, free_base_port


@pytest.mark.long
def test_an_operator_adds_configures_purges_and_removes_a_cache_node(tmp_path):
    directory, base = tmp_path / "run", free_base_port()
    env = {"PATH": os.environ["PATH"], "HOME": str(tmp_path), "HOLDFAST_PROGRAM": PROGRAM, "HOLDFAST_DIR": directory}
    admin = f"127.0.0.2:{base + 102}"

    def run(command):
        script = f'[ ! -e "$HOLDFAST_DIR/env" ] || . "$HOLDFAST_DIR/env"; holdfast() {{ "{PROGRAM}" "$@"; }}; {command}'
        result = subprocess.run(["bash", "-c", script], cwd=ROOT, env=env, capture_output=True, text=True, timeout=120)
        assert result.returncode == 0, result.stdout + result.stderr
        return result.stdout

    try:
        output = run(f"cluster/up --dir {directory} --nodes 1 --caches 1 --base-port {base} --no-demo")
        assert f"cache node 2: http://127.0.0.2:{base + 2}\n" in output
        assert "127.0.0.2" not in (directory / "env").read_text()
        assert run("holdfast cache set 2 --max-staleness 1m") == (
            f"node 2: http://127.0.0.2:{base + 2}, networks 127.0.0.0/8, max staleness 1m, forwarding off\n")
        assert "--url" in run("! holdfast node add --roles cache 2>&1")
        assert "its own host" in run("! holdfast cache set 2 --url http://127.0.0.1:1 2>&1")

        content = os.urandom(1 << 20)
        (tmp_path / "file").write_bytes(content)
        link = run(f"holdfast put --quiet {tmp_path}/file demo/file && holdfast link demo/file").strip()
        link = link.replace(f"127.0.0.1:{base + 1}", f"127.0.0.2:{base + 2}")

        def is_hit():
            with urllib.request.urlopen(link, timeout=30) as response:
                assert response.read() == content
                return "; hit" in response.headers["Cache-Status"]

        assert [is_hit(), is_hit()] == [False, True]
        assert re.search(r"^cache 2 +node-2 +up +50% ", run(f"holdfast cache status --admin {admin}"), re.M)
        assert re.search(r"^cache 2 .*1 of 1 nodes responding", run("holdfast status"), re.M | re.S)
        run(f"holdfast cache purge --admin {admin}")
        assert not is_hit()

        run("holdfast node remove 2")
        assert "cache 2" not in run(
            "for _ in $(seq 50); do holdfast cache status | grep -q 'cache 2' || break; sleep 0.2; done; "
            "holdfast cache status")
        assert "nodes 1 are ready" in run(f"cluster/up --dir {directory} --no-demo")
    finally:
        subprocess.run([ROOT / "cluster/down", "--dir", directory], env=env, timeout=120)

"""Compressed transfers, checked by curl's own decoders, and bandwidth limits."""

import subprocess
import time

import pytest

# Three of the pieces that an edge compresses separately.
TEXT = "".join(f"line {number}\n" for number in range(250_000))


@pytest.mark.parametrize("coding", ["gzip", "zstd"])
def test_curl_decodes_a_download(ada, cluster, coding):
    ada.put(f"{ada}/a.txt", TEXT)
    done = subprocess.run(
        ["curl", "-fsS", "--compressed", "-H", f"Accept-Encoding: {coding}", "-u", f"{ada}:{ada.session['token']}",
         "-w", "%header{content-encoding} %{size_download}", "-o", ada.home / "copy",
         f"{cluster.url()}/v1/content/{ada}/a.txt"], check=True, capture_output=True, text=True)
    used, size = done.stdout.split()
    assert used == coding and int(size) < len(TEXT) / 3
    assert (ada.home / "copy").read_text() == TEXT


def test_text_passes_a_bandwidth_limit_compressed(ada):
    """Uncompressed, each direction would take almost a minute."""
    ada.write("a.txt", "the same line\n" * 30_000)
    start = time.monotonic()
    ada.run("put", "--upload-limit", "8K", "a.txt", f"{ada}/")
    ada.run("get", "--download-limit", "8K", f"{ada}/a.txt", "out/")
    assert time.monotonic() - start < 30
    assert (ada.home / "out/a.txt").read_text() == (ada.home / "a.txt").read_text()

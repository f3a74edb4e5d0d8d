"""What a minute of typing in a text of 1 MB costs, with the requests of the web app's editing code."""

import json
import pathlib
import random
import re
import subprocess

import pytest

from support.cluster import Client, Cluster

TYPIST = pathlib.Path(__file__).parents[2] / "Web/typist.mjs"


def stored_bytes(cluster):
    metrics = Client(cluster, url=f"http://{cluster.setting(1, 'admin')}").send("GET", "/metrics").decode()
    return int(re.search(r"^holdfast_store_stored_bytes_total (\d+)", metrics, re.MULTILINE)[1])


def prose():
    choices = random.Random(1)
    words = ["".join(choices.choices("etaoinshrdlucmfwyp", k=choices.randint(2, 9))) for _ in range(5_000)]
    return "".join(" ".join(choices.choices(words, k=12)) + ".\n" for _ in range(14_000)).encode()[:990_000]


def type_for_a_minute(user, file, words_per_place):
    command = ["node", TYPIST, f"{user.url}/v1/files/{file}/text", user.token, str(words_per_place)]
    return json.loads(subprocess.check_output(command, timeout=300))


@pytest.mark.parametrize("words_per_place", [60, 2], ids=["one place", "a new place for each save"])
def test_typing_stores_a_tenth_of_the_saves_and_drafts_at_most(tmp_path, words_per_place):
    with Cluster(tmp_path, nodes=1) as cluster:
        user = cluster.add_user()
        file = user.send("PUT", f"content/{user.name}/long.txt", prose(), status=201)["id"]
        whole = stored_bytes(cluster)
        typed = type_for_a_minute(user, file, words_per_place)
        # A whole save is the text and its state, and a whole draft is both too.
        assert stored_bytes(cluster) - whole < typed["saves"] * 2 * whole / 10
        assert typed["sentBytes"] < typed["saves"] * 2_000
        assert typed["draftLength"] < 3_000_000

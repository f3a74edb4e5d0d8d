"""A new access key with a revoked key's ID doesn't revive that key's requests."""

import http.client
import json
import os
import signal
import time
import urllib.request

import pytest
from botocore.config import Config

from s3.client import connect, fetch
from support.cluster import Cluster

# Several times what the sockets buffer.
SIZE = 32 << 20


@pytest.mark.long
def test_a_running_download_stops_when_its_key_is_revoked_and_created_again(tmp_path):
    with Cluster(tmp_path / "cluster", nodes=1) as cluster:
        cluster.invite(2, "--roles", "edge")
        cluster.start(2)
        name = {"Bucket": "videos", "Key": "large"}

        def create_key(key):
            """Returns URLs that the key has signed with Versions 4 and 2."""
            secret = json.loads(cluster.admin("key", "create", "root", "--id", key, "--json"))["secret"]
            options = {"endpoint_url": cluster.url(1), "aws_access_key_id": key, "aws_secret_access_key": secret}
            return [connect(cluster, **options, config=Config(signature_version=version))
                    .generate_presigned_url("get_object", name)
                    for version in ("s3v4", "s3")]

        s3 = connect(cluster)
        s3.create_bucket(Bucket="videos")
        s3.put_object(**name, Body=os.urandom(SIZE))
        kept, old = create_key("HFOPKEPT"), create_key("HFOPREUSED")
        control, *downloads = [urllib.request.urlopen(url, timeout=60) for url in [kept[0], *old]]
        # A running edge could see the moment without a key, and stop the downloads for that reason.
        cluster.kill(2, signal.SIGSTOP)
        cluster.admin("key", "revoke", "HFOPREUSED")
        new = create_key("HFOPREUSED")
        cluster.kill(2, signal.SIGCONT)
        time.sleep(2)  # A revocation may take a second.
        for download in downloads:
            with download, pytest.raises((http.client.IncompleteRead, ConnectionResetError)):
                download.read()
        with control:
            assert len(control.read()) == SIZE
        assert [fetch(url, Range="bytes=0-0").status for url in old + new] == [403, 403, 206, 206]

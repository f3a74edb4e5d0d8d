"""Unmodified OpenTofu with the AWS provider, which `ops/setup/opentofu` installs."""

import json
import pathlib
import shutil

import pytest

from s3.client import connect, error_code, fetch
from support.cluster import ROOT, Cluster, unique, wait_for
from support.webhook_receiver import Receiver

HOME = ROOT / ".build/opentofu"


@pytest.fixture
def cluster(tmp_path_factory):
    """A cluster whose targets for events no other test changes."""
    with Cluster(tmp_path_factory.mktemp("cluster"), nodes=1) as running:
        running.configure("object_lock", allow="on")
        yield running


@pytest.mark.long
def test_a_bucket_with_every_setting_is_created_changed_and_destroyed(cluster, run, tmp_path):
    def tofu(*arguments):
        return run(HOME / "bin/tofu", *arguments, "-no-color", "-input=false", AWS_ENDPOINT_URL=cluster.url())

    # The provider's path in the directory of plugins is its address.
    (provider,) = HOME.glob("plugins/*/*/aws")
    required = {"aws": {"source": str(provider.relative_to(HOME / "plugins"))}}
    (tmp_path / "provider.tf.json").write_text(json.dumps({"terraform": {"required_providers": required}}))
    shutil.copy(pathlib.Path(__file__).with_name("bucket.tf"), tmp_path)
    tofu("init", f"-plugin-dir={HOME}/plugins")
    name, s3 = unique("tofu"), connect(cluster)
    with Receiver() as receiver:
        cluster.allow(receiver.address)
        cluster.configure("bucket_events", targets=f"tofu {receiver.url}", secret="A" * 32)
        for days, is_public in (1, True), (2, False):
            variables = {"name": name, "days": days, "public": is_public}
            (tmp_path / "terraform.tfvars.json").write_text(json.dumps(variables))
            assert " 0 destroyed" in tofu("apply", "-auto-approve")
            tofu("plan", "-detailed-exitcode")

            key = f"file.{days}"
            s3.put_object(Bucket=name, Key=key, Body=b"1")
            assert s3.head_object(Bucket=name, Key=key)["ObjectLockMode"] == "GOVERNANCE"
            assert s3.get_bucket_tagging(Bucket=name)["TagSet"] == [{"Key": "days", "Value": str(days)}]
            for path in key, "?list-type=2":
                assert fetch(f"{cluster.url()}/{name}/{path}").status == (200 if is_public else 403)
            wait_for("the event", lambda: any(key.encode() in request.body for request in receiver.requests))
        tofu("destroy", "-auto-approve")
    assert error_code(s3.head_bucket, Bucket=name) == "404"

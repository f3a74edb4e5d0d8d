"""Fixtures for tests with S3 clients."""

import subprocess

import pytest

from s3.client import connect, create_locked_bucket
from support.cluster import unique


@pytest.fixture(scope="session")
def s3(cluster):
    """A boto3 client."""
    return connect(cluster)


@pytest.fixture
def bucket(s3):
    """The name of a new, empty bucket."""
    name = unique("bucket")
    s3.create_bucket(Bucket=name)
    return name


@pytest.fixture
def locked_bucket(cluster):
    """The name of a new bucket with object lock."""
    return create_locked_bucket(cluster)


@pytest.fixture
def run(cluster, tmp_path):
    """Runs a program in `tmp_path` with the cluster's variables, and returns its output or its error."""
    def run_program(*command, fails=False, **variables):
        # Each tool is given the cluster's CA in its own way, and rclone fails if it also finds this variable.
        env = {name: value for name, value in cluster.env.items() if name != "AWS_CA_BUNDLE"}
        result = subprocess.run(command, env=env | {"HOME": str(tmp_path)} | variables, cwd=tmp_path,
                                capture_output=True, text=True, timeout=300)
        assert (result.returncode != 0) == fails, (command, result.stdout, result.stderr)
        return result.stderr if fails else result.stdout

    return run_program

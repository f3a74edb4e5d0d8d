"""Fixtures for tests with S3 clients."""

import pytest

from s3.client import connect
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

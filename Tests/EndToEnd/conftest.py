"""Fixtures for tests of real processes with real clients. Run them with `ops/test EndToEnd`."""

import pytest

from support.cluster import Cluster


@pytest.fixture(scope="session")
def cluster(tmp_path_factory):
    """Five nodes that all tests share. A test creates its own users and buckets, and stops no node."""
    with Cluster(tmp_path_factory.mktemp("cluster")) as running:
        yield running


@pytest.fixture
def own_cluster(tmp_path_factory):
    """Five nodes for one test, which may kill them."""
    with Cluster(tmp_path_factory.mktemp("cluster")) as running:
        yield running


@pytest.fixture
def user(cluster):
    """A new user with an empty drive."""
    return cluster.add_user()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item):
    """Adds the end of each node's log to the report of a failure."""
    report = yield
    if report.failed:
        for value in getattr(item, "funcargs", {}).values():
            if isinstance(value, Cluster):
                report.sections.append(("node logs", value.log_tails()))
    return report

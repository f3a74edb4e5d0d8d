"""One Kubernetes cluster, in which each test installs the chart anew."""

import pytest

from kubernetes.harness import Kubernetes, host_state
from kubernetes.release import NEXT_TAG, Release


# No wider scope, because the tests of other modules need the host's network.
@pytest.fixture(scope="module")
def kubernetes(dist, tmp_path_factory):
    before = host_state()
    with Kubernetes(tmp_path_factory.mktemp("kubernetes")) as running:
        running.load_image(next(dist.glob("*.image.tar")), NEXT_TAG)
        yield running
    assert host_state() == before


@pytest.fixture
def release(kubernetes, tmp_path, request):
    """Not installed yet."""
    release, failures = Release(kubernetes, tmp_path), request.session.testsfailed
    yield release
    if request.session.testsfailed > failures:
        print(release.describe())
    kubernetes.kubectl("delete", "namespace", "holdfast", "--ignore-not-found")


@pytest.fixture
def five(release):
    """Five healthy pods with some objects."""
    release.install()
    release.wait_until_healthy()
    release.write()
    return release

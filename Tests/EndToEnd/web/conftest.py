"""Fixtures for tests of the web app in headless Chromium."""

import pytest

from web.editing import SharedFile
from web.visitor import TRIP, Visitor


@pytest.fixture
def visit(browser):
    """Opens a URL in a new browser profile. The test fails if the page logs an error that it didn't `allow`."""
    visitors = []

    def open_url(url, **options):
        visitors.append(Visitor(browser, url, **options))
        return visitors[-1]

    yield open_url
    errors = [error for visitor in visitors for error in visitor.errors]
    for visitor in visitors:
        visitor.context.close()
    assert errors == []


@pytest.fixture
def sign_in(visit):
    """Opens the web app at a user's edge in a new browser profile, and signs in."""
    return lambda user, **options: visit(f"{user.url}/ui/", **options).sign_in(user)


@pytest.fixture
def admin(cluster, sign_in):
    """An administrator's browser, on the list of users."""
    visitor = sign_in(cluster.add_user("--administrator", prefix="admin"))
    visitor.go("Admin console")
    return visitor


@pytest.fixture
def ada(user, sign_in):
    """The browser of `user`, whose drive has the files of `TRIP`."""
    for path, content in TRIP.items():
        user.send("PUT", f"content/{user.name}/{path}?parents=true", content, status=201)
    return sign_in(user)


@pytest.fixture
def shared_file(cluster, sign_in):
    """Creates a file to edit together."""
    return lambda content, name="plan.txt": SharedFile(cluster, sign_in, content, name)

"""Tables of places against features, for tests that check every cell."""

from playwright.sync_api import Error

YES = True


class No(str):
    """A cell that doesn't apply, and why."""


def table(columns, rows):
    """Returns each row as a dictionary by column. A missing cell is an error."""
    return {name: dict(zip(columns, cells, strict=True)) for name, cells in rows.items()}


def check_row(row, *arguments):
    """Calls each column with `arguments` and its cell, and reports all cells that fail."""
    failures = []
    for check, cell in row.items():
        try:
            if not isinstance(cell, No):
                check(*arguments, cell)
        except (AssertionError, Error) as error:
            failures.append(f"{check.__name__}: {error}")
    assert not failures, "\n".join(failures)


def rows(visitor, text=""):
    return visitor.page.locator(".rows > .row", has_text=text)


def show(visitor, route):
    """Opens a view without loading the page again."""
    visitor.page.evaluate("route => { location.hash = `#/${route}`; }", route)

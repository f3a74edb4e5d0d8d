"""Prints progress, and tables in Markdown."""

import sys
import time
from collections.abc import Iterable


def log(text: str) -> None:
    print(f"{time.strftime('%X')} {text}", file=sys.stderr, flush=True)


def figure(value: float | None) -> str:
    """Formats a number with about three significant digits."""
    return "" if value is None else f"{value:,.0f}" if value >= 100 else f"{value:.3g}"


def print_table(header: list[str], rows: Iterable[list[str]], labels: int = 1) -> None:
    """The first `labels` columns are text, and the others figures."""
    print(f"\n| {' | '.join(header)} |\n|{'---|' * labels}{'---:|' * (len(header) - labels)}")
    for row in rows:
        print(f"| {' | '.join(row)} |")
    print(flush=True)

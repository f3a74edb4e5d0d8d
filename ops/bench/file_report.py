"""The tables that `files` prints."""

import statistics
from collections.abc import Callable

from file_workloads import Pass, Rest
from tables import figure, print_table

# The passes by their operation's title, their server and their interface.
Results = dict[tuple[str, str, str], list[Pass]]

COLUMNS: dict[str, Callable[[Pass], float | None]] = {
    "per second": lambda result: result.count / result.seconds,
    "CPU ms": lambda result: result.server_seconds / result.count * 1e3 or None,
    "p50 ms": lambda result: result.p50_seconds and result.p50_seconds * 1e3,
    "p99 ms": lambda result: result.p99_seconds and result.p99_seconds * 1e3,
    "client's CPU ms": lambda result: result.client_seconds / result.count * 1e3,
    "sleeps": lambda result: result.sleeps / result.count or None,
    "memory, MB": lambda result: result.memory_bytes / 1e6 or None,
    "seconds": lambda result: result.seconds}
RATE, COST = COLUMNS["per second"], COLUMNS["CPU ms"]
REFERENCES = ("baseline", "copyparty", "other", "nginx")


def has_failed(passes: list[Pass]) -> bool:
    return any(result.error for result in passes)


def print_figures(results: Results) -> None:
    def cells(passes: list[Pass]) -> list[str]:
        if has_failed(passes):
            return ["failed"] + [""] * (len(COLUMNS) - 1)
        columns = ([value for value in map(column, passes) if value is not None] for column in COLUMNS.values())
        return [figure(statistics.median(values)) if values else "" for values in columns]

    print("\n## Medians\n\nCPU time and sleeps are for each operation. Memory is the server's, after a pass.")
    print_table(["", "server", "interface", *COLUMNS], ([*key, *cells(passes)] for key, passes in results.items()), labels=3)


def ratio(column: Callable[[Pass], float | None], dividends: list[Pass], divisors: list[Pass]) -> str:
    """Returns the median of the ratios within single passes, and their range."""
    if has_failed(dividends + divisors):
        return "failed"
    # An interrupted run may lack the last pass of one side.
    ratios = [a / b for a, b in zip(map(column, dividends), map(column, divisors), strict=False) if a and b]
    if not ratios:
        return ""
    return figure(statistics.median(ratios)) + (f" ({figure(min(ratios))} to {figure(max(ratios))})" if len(ratios) > 1 else "")


def print_ratios(results: Results) -> None:
    servers = {server.partition("-")[0] for _, server, _ in results}
    references = [name for name in REFERENCES if name in servers]
    rows = []
    for (title, server, interface), ours in results.items():
        if server.startswith("holdfast"):
            rows.append([title, server, interface])
            for name in references:
                key = (server.replace("holdfast", name), interface) if name == "baseline" else (name, "webdav")
                theirs = results.get((title, *key))
                rows[-1] += [ratio(RATE, ours, theirs), ratio(COST, theirs, ours)] if theirs else ["", ""]
    if rows and references:
        print("## Ratios\n\nAbove 1, Holdfast is better: \"rate\" is its rate over the other's, and \"CPU\" the other's CPU time "
              "over its own.\nThe baseline has the same nodes and interface, and the others use WebDAV.")
        print_table(["", "server", "interface", *(f"{name}: {what}" for name in references for what in ("rate", "CPU"))],
                    rows, labels=3)


def print_rest(rests: dict[str, Rest]) -> None:
    print("## At rest\n\nAnonymous memory of all of a server's processes.")
    print_table(["", "new, MB", "after the mix, MB", "% of a core"], (
        [name, figure(rest.new_bytes / 1e6), figure(rest.used_bytes / 1e6), f"{100 * rest.cores:.1f}"]
        for name, rest in rests.items()))

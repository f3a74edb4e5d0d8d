"""Inspects the processes of a local cluster, for the benchmarks in this folder."""

import functools
import os
import re
import shlex
import subprocess
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.realpath(__file__))))
PROGRAM = os.environ.get("HOLDFAST_PROGRAM") or f"{ROOT}/.build/release/holdfast"


class Failure(Exception):
    pass


def expect(condition, problem):
    if not condition:
        raise Failure(problem)


def nodes_of(directory):
    """Returns the PID of each node by its ID. Nodes are recognized by their data directory."""
    found = {}
    wanted = re.compile(re.escape(os.path.realpath(directory)) + r"/node-(\d+)/data$")
    for name in filter(str.isdigit, os.listdir("/proc")):
        try:
            with open(f"/proc/{name}/cmdline", "rb") as file:
                words = file.read().decode(errors="replace").split("\0")
        except OSError:
            continue
        for word in words:
            if match := wanted.match(os.path.realpath(word) if word.startswith("/") else word):
                found[int(match[1])] = int(name)
    if not found:
        raise Failure(f"no node of {directory} is running")
    return dict(sorted(found.items()))


def memory_of(process):
    """Returns the RSS, PSS and anonymous memory of a process, in bytes."""
    sizes = {}
    with open(f"/proc/{process}/smaps_rollup", encoding="ascii") as file:
        for line in file:
            name, _, rest = line.partition(":")
            if name in ("Rss", "Pss", "Anonymous"):
                sizes[name] = int(rest.split()[0]) << 10
    return sizes["Rss"], sizes["Pss"], sizes["Anonymous"]


def processor_seconds_of(process):
    """Returns the user and system CPU time of a process."""
    with open(f"/proc/{process}/stat", encoding="ascii") as file:
        # The name in parentheses may contain spaces. The times are the 12th and 13th fields after it.
        words = file.read().rpartition(")")[2].split()
    return (int(words[11]) + int(words[12])) / os.sysconf("SC_CLK_TCK")


def variables_of(directory):
    """Returns the variables in the cluster's `env` file."""
    variables = {}
    with open(os.path.join(directory, "env"), encoding="utf-8") as file:
        for line in file:
            if line.startswith("export "):
                name, _, value = line[len("export "):].strip().partition("=")
                variables[name] = shlex.split(value)[0]
    return variables


@functools.cache
def build():
    """Builds `PROGRAM` in full, unless HOLDFAST_PROGRAM names it. Exits if that is another kind of build."""
    if os.environ.get("HOLDFAST_PROGRAM"):
        command = [f"{ROOT}/ops/setup/require-release-build", PROGRAM]
    else:
        command = [f"{ROOT}/ops/setup/build", "--release"]
    if subprocess.call(command, stdout=sys.stderr) != 0:
        sys.exit(1)
    os.environ["HOLDFAST_PROGRAM"] = PROGRAM


def cluster(verb, *words, **variables):
    """Runs a script of `cluster/` with a release build, and further environment variables."""
    if verb == "up":
        build()
    subprocess.run([os.path.join(ROOT, "cluster", verb), *words], check=True,
                   stdout=subprocess.DEVNULL, env=os.environ | variables)

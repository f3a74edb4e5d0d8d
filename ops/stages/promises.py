"""Fails unless each promise, and each Swift test target, has a test that passed in the given stages.

usage: python3 ops/stages/promises.py LOGS STAGE...

This keeps the short check honest when slow tests move to later tiers.
"""

import collections
import json
import pathlib
import re
import sys
import xml.etree.ElementTree

from swift_tests import Events, untested_targets


def main(logs, stages):
    # The number of passed tests by the name of their suite, and by that of their file.
    counts, passed = collections.Counter(), []
    for stage in stages:
        # The folder may still have the events of a suite that was deleted, so ask which jobs the stage had.
        for job in json.loads((logs / f"{stage}.json").read_text()):
            if job:
                passed += Events.read(logs / stage / f"{job}.events").passed
            else:
                cases = xml.etree.ElementTree.parse(logs / f"{stage}.xml").iter("testcase")
                counts.update(case.get("classname").rpartition(".")[2] + ".py" for case in cases)
    for test in passed:
        counts.update(re.match(r"\w+\.(\w*).*/([^/]+\.swift):", test).groups())

    untested = untested_targets(passed)
    for section in pathlib.Path("ops/reference/promises.md").read_text().split("\n## ")[1:]:
        title = section.partition("\n")[0]
        names = [name for name in re.findall("`(.+?)`", section.partition("*Tests:*")[2]) if counts[name]]
        print(f"{title:28}{', '.join(f'{counts[name]} of {name}' for name in names)}")
        if not names:
            untested.append(title)
    if untested:
        sys.exit(f"error: no test has run for {'; '.join(untested)}")


main(pathlib.Path(sys.argv[1]), sys.argv[2:])

"""The guard that fails any test whose page shows `undefined` or the like."""

import os
import subprocess
import sys

import pytest

from support.cluster import ROOT
from support.stray_values import MISTAKES

PAGE = "data:text/html,<input>"


@pytest.mark.ci
def test_a_stray_value_is_noticed_wherever_it_is_shown(visit, stray_values):
    page = visit(PAGE).page
    page.evaluate("document.body.append('annulled', ' /s/k3NaNx8Qw2Lr9Zt5Vb7Yc1Hd')")
    for script, text in MISTAKES.items():
        with page.context.expect_console_message():
            page.evaluate(script)
        page.evaluate("0")
        assert set(stray_values) == {text}
        stray_values.clear()


def test_a_stray_value_fails_a_test_that_doesnt_look(tmp_path):
    (tmp_path / "test_unaware.py").write_text(f"""def test(browser):
    with browser.new_page() as page:
        page.goto("{PAGE}undefinedAda")
""")
    result = subprocess.run([sys.executable, "-m", "pytest", "-p", "conftest"], cwd=tmp_path, capture_output=True,
                            text=True, env=os.environ | {"PYTHONPATH": str(ROOT / "Tests/EndToEnd")})
    assert result.returncode == 1 and "a page showed ['undefinedAda']" in result.stdout, result.stdout

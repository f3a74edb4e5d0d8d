"""The web page when things go wrong: uploads are interrupted, a session ends, a drive is full, a program deletes
files, and nodes stop or die.

usage: page_troubles.py HOLDFAST CLUSTER_DIRECTORY
"""

import os

from playwright.sync_api import expect

import page_uploads as uploads
from files_client import edges, operate
from page_losses import lose_files
from page_visitor import Visitor, browser_beside

urls = [f"http://{edge}/ui/" for edge in edges[:2]]
user = f"unlucky-{os.getpid()}"
password = operate("add", user)
large_files = {path: os.urandom(size) for path, size in uploads.LARGE_FILES.items()}
with browser_beside({uploads.ANSWER: b"yes", **large_files}) as (chromium, home):
    uploads.interrupt(chromium, urls, user, password, home)
    uploads.continue_changed(chromium, urls[0], user, password, home)
    uploads.continue_changed(chromium, urls[0], user, password, home, modified_at="2001-02-03T04:05:06Z")
    uploads.continue_replacing(chromium, urls[0], user, password, home)
    lose_files(chromium, urls[0], f"loser-{os.getpid()}", home)
    uploads.send_twins(chromium, urls[0], user, password, home)
    uploads.outlive_session(chromium, urls[0], user, password, home)
    uploads.fill_drive(chromium, urls[0], f"full-{os.getpid()}", home)
    uploads.drop_many(chromium, urls[0], user, password, home)

    boss = Visitor(chromium, urls[1])
    boss.sign_in(f"boss-{os.getpid()}", operate("add", f"boss-{os.getpid()}", "--administrator"))
    boss.link("Manage").click()
    uploads.outlive_silence(chromium, user, password)
    uploads.outlive_node(chromium, user, password, home)
    boss.link("Cluster").click()
    expect(boss.page.get_by_role("heading", name="1 of 5 nodes is down. 1 more may fail now")).to_be_visible()
    assert not boss.errors, boss.errors

print("the page loses nothing when things go wrong")

"""Quarantined files in the web app, with the real clamd."""

import os
import subprocess

import pytest
from playwright.sync_api import expect

from support.clamd import MARKER, SIGNATURE, Clamd, scanned_cluster, verdict_of


@pytest.mark.long
def test_a_finding_is_explained_and_released(tmp_path, visit):
    with Clamd(tmp_path) as clamd, scanned_cluster(tmp_path / "cluster", clamd.socket, nodes=1) as cluster:
        user = cluster.add_user("--administrator")
        file = user.send("PUT", f"content/{user.name}/invoice.txt", MARKER, status=201)
        link = user.send("POST", f"files/{file['id']}/links", {"role": "viewer"}, status=201)["path"]
        verdict_of(user, "invoice.txt")
        user.send("PUT", f"content/{user.name}/setup.exe", b"\0" + MARKER, status=201)
        verdict_of(user, "setup.exe")
        guest = visit(cluster.url() + link)
        expect(guest.page.get_by_text("This file is in quarantine")).to_be_visible()

        ada = visit(cluster.url(), allow=["403"]).sign_in(user)
        expect(ada.text("Quarantined: malware found")).to_have_count(2)
        # A file without a viewer would otherwise be downloaded, which fails without a reason.
        ada.open("setup.exe")
        expect(ada.heading("This file is in quarantine")).to_be_visible()
        expect(ada.link("Download")).to_be_hidden()
        ada.press("Close")
        ada.link("setup.exe").click(button="right")
        ada.page.get_by_role("menuitem", name="Download").click()
        expect(ada.text("Couldn’t download “setup.exe”, which virus scanning has blocked")).to_be_visible()
        ada.page.get_by_role("link", name="Notifications").click()
        expect(ada.text(f"{SIGNATURE} was found").first).to_be_visible()
        # An administrator can't open the drive, so the signature must not lead there.
        expect(ada.link(SIGNATURE)).to_have_count(0)
        ada.go("Admin console")
        ada.open("Quarantine")
        expect(ada.text(SIGNATURE, exact=True)).to_have_count(2)
        ada.press(f"Release the file {file['id']}")
        ada.press_in_dialog("Release")
        expect(ada.text("File released")).to_be_visible()
        expect(ada.text(SIGNATURE, exact=True)).to_have_count(1)
        ada.press("Scan again")
        ada.press_in_dialog("Scan again")
        expect(ada.text("All files will be scanned again")).to_be_visible()
        guest.page.reload()
        expect(guest.page.get_by_text(MARKER.decode())).to_be_visible()


@pytest.mark.long
def test_a_file_with_a_password_tells_its_sender_and_its_owner(tmp_path, visit):
    with Clamd(tmp_path) as clamd, scanned_cluster(tmp_path / "cluster", clamd.socket, nodes=1) as cluster:
        user = cluster.add_user("--administrator")
        folder = user.send("POST", "folders", {"path": f"{user.name}/in"}, status=201)
        link = user.send("POST", f"files/{folder['id']}/links", {"role": "uploader"}, status=201)["path"]
        (tmp_path / "fine.txt").write_text("nothing to find")
        subprocess.run(["zip", "-q", "-P", "secret", "locked.zip", "fine.txt"], cwd=tmp_path, check=True)
        # This one is sent in parts.
        (tmp_path / "large.bin").write_bytes(os.urandom(5 << 20))
        page = visit(cluster.url() + link).page
        page.locator("input[type=file]").set_input_files([tmp_path / name for name in ("fine.txt", "locked.zip", "large.bin")])
        page.get_by_label("Your name").fill("Cleo")
        page.get_by_role("button", name="Upload", exact=True).click()
        expect(page.get_by_text("Uploaded 3 files, but 2 can’t be opened yet.")).to_be_visible(timeout=30_000)
        expect(page.get_by_text("It is protected by a password")).to_be_visible()
        expect(page.get_by_text("It is too large")).to_be_visible()

        ada = visit(cluster.url(), allow=["403"]).sign_in(user)
        ada.page.get_by_role("link", name="Notifications").click()
        expect(ada.text("The administrators were asked to release it")).to_have_count(2)
        expect(ada.text("It is blocked until you release it")).to_be_visible()
        ada.link("locked.zip").click()
        expect(ada.heading("It is protected by a password")).to_be_visible()

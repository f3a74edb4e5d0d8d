"""Quarantined files in the web app, with the real clamd."""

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
        guest = visit(cluster.url() + link)
        expect(guest.page.get_by_text("This file is in quarantine")).to_be_visible()

        ada = visit(cluster.url()).sign_in(user)
        expect(ada.text("Quarantined: malware found")).to_be_visible()
        ada.go("Admin console")
        ada.open("Quarantine")
        expect(ada.text(SIGNATURE)).to_be_visible()
        ada.press(f"Release the file {file['id']}")
        ada.press_in_dialog("Release")
        expect(ada.text("File released")).to_be_visible()
        expect(ada.text(SIGNATURE)).to_be_hidden()
        ada.press("Scan again")
        ada.press_in_dialog("Scan again")
        expect(ada.text("All files will be scanned again")).to_be_visible()
        guest.page.reload()
        expect(guest.page.get_by_text(MARKER.decode())).to_be_visible()

"""Signing in and out, invitations, profiles, two-factor authentication and administration."""

import json
import re
import urllib.request

import pytest
from playwright.sync_api import expect

from support.cluster import totp, unique, wait_for


@pytest.mark.ci
def test_signing_out_removes_file_names_from_the_browser(user, visit):
    # Requests that overlap the sign-out get a 401.
    ada = visit(f"{user.url}/ui/", allow=["status of 401"])
    expect(ada.field("Username or email")).to_be_visible()
    ada.expect_accessible()
    ada.sign_in(user)
    ada.go("Settings")
    expect(ada.text("S3 access keys")).to_be_hidden()
    ada.text("Advanced").click()
    for text in ("This browser", "S3 access keys"):
        expect(ada.text(text, exact=True)).to_be_visible()
    ada.expect_accessible()
    ada.page.evaluate("""localStorage.setItem("holdfast.uploads", '{"7": "secret.txt"}')""")
    ada.go("Sign out")
    expect(ada.field("Username or email")).to_be_visible()
    assert "secret.txt" not in ada.page.evaluate("JSON.stringify(localStorage)")


@pytest.mark.long
def test_the_avatar_shows_the_initials_of_the_display_name(user, sign_in):
    bob = sign_in(user)
    # Other edges keep the old profile for a second.
    cached = user.send("GET", "me")
    bob.page.route("**/me", lambda route: route.fulfill(json=cached) if route.request.method == "GET" else route.fallback())
    bob.go("Settings")
    bob.press("Edit profile")
    bob.field("Name").fill("🦊 Bob Hopper")
    bob.press("Save")
    expect(bob.heading("Bob Hopper")).to_be_visible()
    expect(bob.button("Account").locator(".avatar")).to_have_attribute("data-initials", "BH")
    bob.expect_accessible()


@pytest.mark.long
def test_an_invitation_link_sets_a_password_once(admin, visit):
    name = unique("guest")
    admin.press("Invite")
    admin.field("Username").fill(name)
    admin.page.locator("dialog [name=display_name]").fill("Zoë Guest")
    admin.press_in_dialog("Invite")
    url = admin.page.get_by_role("textbox", name="Invitation link").input_value()
    admin.expect_accessible()
    admin.press("Done")
    expect(admin.text(name, exact=True)).to_be_visible()

    guest = visit(url)
    expect(guest.heading("Welcome, Zoë Guest")).to_be_visible()
    guest.expect_accessible()
    guest.field("New password").fill("correct horse")
    guest.field("Confirm new password").fill("correct house")
    guest.press("Set password")
    expect(guest.alert).to_have_text("Passwords don’t match")
    guest.field("Confirm new password").fill("correct horse")
    guest.press("Set password")
    expect(guest.heading("My files")).to_be_attached()

    late = visit(url, allow=["status of 410"])
    for label in ("New password", "Confirm new password"):
        late.field(label).fill("battery staple")
    late.press("Set password")
    expect(late.heading("This invitation isn’t valid")).to_be_visible()
    expect(late.alert).to_contain_text("used")


@pytest.mark.ci
def test_with_two_factor_authentication_signing_in_needs_a_code(user, sign_in, visit):
    ada = sign_in(user)
    ada.go("Settings")
    ada.press("Turn on")
    secret = ada.page.get_by_role("textbox", name="Setup key").input_value()
    expect(ada.page.get_by_role("img", name="QR code")).to_be_visible()
    ada.expect_accessible()
    ada.field("Authentication code").fill(totp(secret))
    ada.press_in_dialog("Turn on")
    recovery_code = ada.page.get_by_role("textbox", name="All codes").input_value().split()[0]
    ada.press("I’ve saved them")

    again = visit(f"{user.url}/ui/", allow=["status of 401"])
    again.submit_password(user)
    again.field("Authentication code").fill("wrong")
    again.press("Sign in")
    expect(again.alert).to_contain_text("Invalid code")
    again.expect_accessible()
    again.field("Authentication code").fill(recovery_code)
    again.press("Sign in")
    expect(again.heading("My files")).to_be_attached()


@pytest.mark.long
def test_an_administrator_creates_a_team_adds_a_member_and_deletes_it(user, admin):
    user.send("PATCH", "me", {"display_name": "🦊 Bob Hopper"})
    team = unique("team")
    admin.open("Teams")
    admin.press("New team")
    admin.field("Name").fill(team)
    admin.press("Create")
    admin.menu_item(team, "Members").click()
    admin.field("Add users").fill(user.name[:-1])
    expect(admin.page.get_by_role("option", name=user.name)).to_contain_text("🦊 Bob Hopper")
    admin.expect_accessible()
    admin.key("Enter")
    expect(admin.field("Add users")).to_have_value(user.name)
    admin.press("Add")
    expect(admin.role(user.name)).to_have_text("Can edit")
    admin.expect_accessible()
    admin.key("Escape")

    admin.menu_item(team, "Delete").click()
    admin.page.get_by_label("Don’t transfer").check()
    admin.press("Delete")
    expect(admin.text(f"Deleted the team {team}")).to_be_visible()
    expect(admin.page.get_by_role("gridcell", name=team)).to_have_count(0)


@pytest.mark.long
def test_requiring_two_factor_authentication_leads_to_its_setup(own_cluster, sign_in):
    user = own_cluster.add_user("--administrator")
    admin = sign_in(user, allow=["status of 403", "WebSocket"])
    admin.go("Admin console")
    admin.press("Policy")
    admin.field("Require two-factor authentication").check()
    admin.expect_accessible()
    admin.press("Save")
    expect(admin.heading("Protect your account")).to_be_visible()
    admin.page.reload()
    admin.press("Set up two-factor authentication")
    admin.field("Authentication code").fill(totp(admin.page.get_by_role("textbox", name="Setup key").input_value()))
    admin.press_in_dialog("Turn on")
    admin.press("I’ve saved them")
    expect(admin.page.get_by_role("row", name=user.name).get_by_role("gridcell", name="On", exact=True)).to_be_visible()


def test_an_old_session_is_asked_for_the_password_once_and_never_by_the_banner(cluster, sign_in):
    user = cluster.add_user("--administrator")
    admin = sign_in(user)
    admin.allow.append("status of 403")
    confirmations = []
    refusal = {"type": "/problems/reauthentication-required", "detail": "Confirm your password"}
    admin.page.on("request", lambda request: request.url.endswith("/reauthenticate") and confirmations.append(1))

    def expire():
        confirmations.clear()
        with admin.page.expect_response("**/v1/cluster/health") as health:
            pass
        assert health.value.ok
        expect(admin.heading("Confirm your password")).to_have_count(0)

    def confirm():
        admin.page.get_by_role("dialog").get_by_label("Password", exact=True).fill(user.password)
        admin.press_in_dialog("Confirm")
        expect(admin.heading("Confirm your password")).to_have_count(0)

    admin.go("Admin console", "Status")
    expect(admin.text("Node 1").first).to_be_visible()
    admin.page.route(re.compile(r"/v1/(cluster|users|teams)(\?|$)"),
                     lambda route: route.fallback() if confirmations else route.fulfill(status=403, json=refusal))
    expire()
    admin.press("Show details")
    confirm()
    expect(admin.text("Node 1").first).to_be_visible()
    expire()
    # This view sends two requests at once.
    admin.page.get_by_role("link", name="Teams").click()
    confirm()


def test_the_table_of_the_busiest_users_fits_a_phone(cluster, sign_in):
    admin = sign_in(cluster.add_user("--administrator"))
    admin.go("Admin console", "Status")
    admin.text("Busiest users").click()
    admin.page.set_viewport_size({"width": 375, "height": 667})
    expect(admin.page.locator(".figures td").last).to_be_visible()
    assert admin.page.locator(".figures").last.evaluate("card => card.scrollWidth <= card.clientWidth")


def test_the_cluster_view_says_how_many_nodes_can_fail(own_cluster, sign_in):
    admin = sign_in(own_cluster.add_user("--administrator"))
    admin.go("Admin console", "Status")
    # The new stores first check their holdings.
    expect(admin.heading("Any 2 nodes of 5 can fail without data loss")).to_be_visible(timeout=180_000)
    expect(admin.text("All data is fully replicated")).to_be_visible()
    expect(admin.text("Healthy", exact=True)).to_have_count(5)
    expect(admin.text("Usable capacity: ")).to_be_visible()
    admin.text("Disks", exact=True).click()
    expect(admin.text("online", exact=True)).to_have_count(5)
    admin.expect_accessible()
    admin.allow.append("status of 503")
    admin.page.route("**/v1/cluster", lambda route: route.fulfill(status=503))
    banner = admin.page.get_by_role("region", name="Cluster health")
    expect(banner).to_contain_text("The cluster isn’t responding", timeout=15_000)
    expect(admin.text("Healthy", exact=True)).to_have_count(0)


@pytest.mark.long
def test_an_outage_shows_in_the_cluster_view_the_banner_the_log_and_the_metrics(own_cluster, sign_in):
    # The page may contact only the edges that are known when it loads.
    edges = own_cluster.url() + "/ui/edges.json"
    wait_for("all edges are known", lambda: len(json.load(urllib.request.urlopen(edges, timeout=10))) >= 4)
    admin = sign_in(own_cluster.add_user("--administrator"))
    admin.allow += ["status of 503", "ERR_CONNECTION_REFUSED", "WebSocket"]
    banner = admin.page.get_by_role("region", name="Cluster health")
    expect(banner).to_be_empty(timeout=30_000)
    own_cluster.kill(5)
    expect(banner).to_contain_text("A node is down", timeout=10_000)
    banner.get_by_role("link").click()
    expect(admin.text("node 5 is down")).to_be_visible()
    admin.expect_accessible()

    own_cluster.kill(4)
    assert "not ok to stop" in own_cluster.admin("node", "ok-to-stop", "3", fails=True)
    own_cluster.kill(3)
    expect(banner).to_contain_text("no quorum. Start or reconnect", timeout=10_000)
    expect(admin.text("out of date")).to_be_visible()
    expect(admin.text("Healthy", exact=True)).to_have_count(0)
    with urllib.request.urlopen(f"http://{own_cluster.setting(1, 'admin')}/metrics", timeout=10) as response:
        metrics = response.read().decode()
    assert 'holdfast_health_check{check="no_quorum"} 1' in metrics
    assert re.search(r"^process_resident_memory_bytes \d{7,}$", metrics, re.M)
    log = own_cluster.directory / "node-1" / "log"
    wait_for("the log has the error", lambda: re.search("level=error .*check=no_quorum", log.read_text()))

    # An edge learns which origins to trust from the quorum. Until then its 503 has no CORS headers, which the page
    # treats like a refused connection, but Chromium logs as a CORS error. So these stay unreachable until ready.
    for node in 3, 4, 5:
        admin.page.route(f"{own_cluster.url(node - 1)}/**", lambda route: route.abort("connectionrefused"))
    own_cluster.start(3, 4, 5)
    admin.page.unroute_all(behavior="wait")
    expect(admin.text("Healthy", exact=True)).to_have_count(5, timeout=20_000)
    wait_for("the log has the recovery", lambda: re.search('recovered" check=no_quorum', log.read_text()))

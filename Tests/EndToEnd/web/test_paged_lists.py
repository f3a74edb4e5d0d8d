"""Lists that have more entries than fit on one page."""

import pytest
from playwright.sync_api import expect

from support.cluster import wait_for


@pytest.mark.long
def test_an_administrator_pages_through_users_and_finds_one_on_the_server(own_cluster, sign_in):
    ada = own_cluster.add_user("--administrator", prefix="ada")
    rows = "".join(f"user{number:03},Guest {number:03}\n" for number in range(105))
    csv = {"csv": f"username,display_name\n{rows}"}
    wait_for("the import", lambda: all(
        row["status"] != "ready" for row in ada.send("POST", "user-imports", csv)["rows"]), seconds=120)
    total = len(ada.send("GET", "users")["users"])
    assert total > 105
    assert len(own_cluster.admin("user", "list").splitlines()) == 1 + total
    admin = sign_in(ada, allow=["status of 503"])
    admin.go("Admin console")
    grid = admin.page.get_by_role("grid", name="Users")
    expect(grid).to_have_attribute("aria-rowcount", "101")
    admin.expect_accessible()

    search = admin.page.get_by_role("searchbox", name="Search users")
    search.fill("guest 104")
    expect(grid).to_have_attribute("aria-rowcount", "2")
    expect(grid).to_contain_text("user104")
    search.fill("guest")
    expect(admin.text("There may be more matches")).to_be_visible()
    search.fill("")
    admin.press("Show more")
    expect(grid).to_have_attribute("aria-rowcount", str(1 + total))
    expect(admin.button("Show more")).to_be_hidden()

    # The new owner is chosen as a share's recipient is, and a whole name works without suggestions.
    admin.page.route(lambda url: "/v1/directory" in url and "exact" not in url, lambda route: route.fulfill(status=503))
    admin.menu_item("user000", "Delete").click()
    admin.page.get_by_role("combobox", name="Transfer files to").fill("user104")
    expect(admin.text("Suggestions aren’t available")).to_be_visible()
    admin.expect_accessible()
    admin.press_in_dialog("Delete")
    expect(admin.text("Guest 104 (user104) can find the files")).to_be_visible()
    expect(grid).to_have_attribute("aria-rowcount", str(total))

    admin.menu_item("user001", "Account activity").click()
    expect(admin.page.get_by_role("combobox", name="Show")).to_have_value("accounts:user001")

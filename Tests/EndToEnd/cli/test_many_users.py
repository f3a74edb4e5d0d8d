"""The list of users, when it has more than one page."""

from support.cluster import Cluster, wait_for


def test_no_client_takes_the_first_page_of_users_for_all(tmp_path):
    with Cluster(tmp_path / "cluster", nodes=1) as cluster:
        ada = cluster.add_user("--administrator")
        csv = {"csv": "username\n" + "".join(f"user{number:04}\n" for number in range(1000))}
        wait_for("the import", lambda: all(
            row["status"] != "ready" for row in ada.send("POST", "user-imports", csv)["rows"]), seconds=120)
        assert ada.send("GET", "users", status=400)["field"] == "limit"
        first = ada.send("GET", "users?limit=1000")
        last = ada.send("GET", f"users?cursor={first['next_cursor']}")
        assert (len(first["users"]), last["next_cursor"]) == (1000, None)
        listed = [line.split()[0] for line in cluster.admin("user", "list").splitlines()]
        assert listed == ["NAME", *(user["username"] for user in first["users"] + last["users"])]

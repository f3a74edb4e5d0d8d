import Catalog
import ClusterClient
import Formats
import Node
import Primitives
import SimulatedAPI
import TestSupport
import Testing

@Suite struct PagedListTests {
    private static func column(
        _ member: String, of list: String, at target: String, _ user: APIClient
    ) async throws -> [[String]] {
        try await user.pages(target).map { $0.rows(list, member) }.filter { !$0.isEmpty }
    }

    @Test(.ci) func `pages of users miss nobody when others are removed meanwhile`() throws {
        try APIClient.run(nodeCount: 1, hasAllSlots: true) { ada, _ in
            for name in ["eve", "cleo", "dan"] {
                try await ada.expect(201, "POST users", ["username": .text(name)])
            }
            try await ada.eventually {
                try await Self.column("username", of: "users", at: "users?limit=2", ada)
                    == [["ada", "ben"], ["cleo", "dan"], ["eve"]]
            }
            let cursor = try await ada.get("users?limit=2").string("next_cursor")
            for name in ["ben", "dan"] {
                try await ada.expect(204, "DELETE users/\(name)?new_owner=nobody")
            }
            let rest = try await ada.get("users?limit=2&cursor=\(cursor)")
            expectEqual(rest.rows("users", "username"), ["cleo", "eve"])
            try await ada.get("users").has(["next_cursor": .null, "truncated": false])
            for query in ["limit=0", "limit=1001", "cursor=x", "q=a&cursor=\(cursor)"] {
                try await ada.expect(400, "GET users?\(query)")
            }
        }
    }

    @Test(.ci) func `a search for users and suggestions say when more match`() throws {
        try APIClient.run(nodeCount: 1, hasAllSlots: true) { ada, ben in
            for number in 10..<22 {
                let user: JSONValue = [
                    "username": .text("user\(number)"), "display_name": .text("Zoë N\(number)"),
                ]
                try await ada.expect(201, "POST users", user)
            }
            try await ada.expect(204, "PATCH users/user21", ["disabled": true])
            try await ada.eventually { try await ada.get("users?q=zoe").list("users").count == 12 }
            let first = try await ada.get("users?q=zoe&limit=3").has(["truncated": true])
            expectEqual(first.list("users").count, 3)
            try await ada.get("users?q=zoe n21")
                .has(["users": [["username": "user21", "disabled": true]], "truncated": false])

            let suggested = try await ben.get("directory?q=user").has(["truncated": true])
            expectEqual(suggested.list("results").count, 10)
            try await ben.get("directory?q=user20")
                .has(["results": [["name": "user20"]], "truncated": false])
            let sharees = "/ocs/v2.php/apps/files_sharing/api/v1/sharees?format=json&search=user"
            try await ben.get(sharees).has(["ocs": ["data": ["truncated": true]]])
        }
    }

    @Test(.ci) func `all teams and a member's own come in pages`() throws {
        try APIClient.run(nodeCount: 1, hasAllSlots: true) { ada, ben in
            for name in ["ddd", "bbb", "ccc", "aaa"] {
                try await ada.expect(201, "POST teams", ["name": .text(name)])
                if name != "bbb" { try await ada.expect(204, "PUT teams/\(name)/members/ben", [:]) }
            }
            try await ada.eventually {
                try await Self.column("name", of: "teams", at: "teams?limit=3", ada)
                    == [["aaa", "bbb", "ccc"], ["ddd"]]
            }
            try await ben.eventually {
                try await Self.column("name", of: "teams", at: "teams?limit=2", ben)
                    == [["aaa", "ccc"], ["ddd"]]
            }
        }
    }

    @Test(.ci) func `the pages of all webhooks have each once, whatever its group`() throws {
        try APIClient.run(nodeCount: 1, hasAllSlots: true) { ada, ben in
            var users = [ada, ben]
            for name in ["cleo", "dan", "eve"] { users.append(try await ada.addUser(name)) }
            let cluster = try ada.testbed.node(0).cluster
            let groups = users.compactMap { UserName($0.name) }.map {
                cluster.group(owning: $0.slot)
            }
            expectTrue(Set(groups).count > 1)
            var ids: [String] = []
            for user in users + users {
                ids.append(try await user.addWebhook(on: "\(user.name):1").string("id"))
            }
            for limit in [1, 3, 10] {
                let pages = try await Self.column(
                    "id", of: "webhooks", at: "cluster/webhooks?limit=\(limit)", ada)
                expectEqual(pages.joined().sorted(), ids.sorted())
                expectEqual(pages.count, (ids.count + limit - 1) / limit)
            }
        }
    }

    @Test func `versions come in pages, newest first`() throws {
        try APIClient.run(nodeCount: 1) { ada, _ in
            let file = try await ada.create("ada/a", "1")
            for text in ["22", "333", "4444"] {
                try await ada.expect(200, "PUT content/ada/a", text: text)
            }
            let pages = try await ada.pages("files/\(file)/versions?limit=2")
            expectEqual(pages.map { $0.list("versions").map { $0["size"] } }, [[3, 2], [1]])
        }
    }

    @Test func `an item's activity says whether it goes back to its creation`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            let file = try await ada.create("ada/a")
            try await ada.grant("viewer", on: file, to: "ben")
            try await ada.expect(200, "PUT content/ada/a", text: "new")
            try await ada.get("files/\(file)/activity").has(["complete": true])
            try await ben.get("files/\(file)/activity").has(["complete": false])
        }
    }
}

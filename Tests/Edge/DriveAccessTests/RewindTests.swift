import Formats
import Primitives
import SimulatedAPI
import SimulatedRuntime
import TestSupport
import Testing

extension APIClient {
    /// Returns a time that is well after all earlier changes, and well before all later ones.
    fileprivate func moment() async throws -> String {
        try await self.wait(.seconds(1))
        let time = try await self.expect(201, "POST folders", ["path": "\(self.name)/\(self.name)"])
        try await self.expect(200, "DELETE files/\(time.string("id"))")
        try await self.wait(.seconds(2))
        let created = ISOTime.nanoseconds(of: time.string("updated_at")) ?? 0
        return ISOTime.text(Timestamp(milliseconds: created / 1_000_000 + 1_000))
    }

    fileprivate func startRewind(_ folder: String, to time: String) async throws -> APIResponse {
        try await self.expect(202, "POST files/\(folder)/rewind", ["to": "\(time)"])
    }

    /// Waits until a job has finished or failed, and returns its state.
    fileprivate func end(of job: APIResponse) async throws -> APIResponse {
        let target = "jobs/\(job.string("id"))"
        try await self.eventually { try await self.get(target).string("status") != "running" }
        return try await self.get(target)
    }
}

@Suite struct RewindTests {
    @Test(.ci, arguments: [250, 2_500])
    func `a preview is planned once for all its pages, until the folder changes`(count: Int) throws
    {
        try APIClient.run(nodeCount: 1) { _, ben in
            let time = try await ben.moment()
            try await ben.create((0..<count).map { "\($0).bin" }, in: "ben")
            let line = "files/ben:1/rewind?to=\(time)&limit=\(count / 5)"
            var (costs, ids) = ([Int](), Set<String>())
            for page in 0..<5 {
                let before = try ben.edgeQueries
                ids.formUnion(
                    try await ben.get("\(line)&cursor=\(count / 5 * page)").rows("changes", "id"))
                costs.append(try ben.edgeQueries - before)
            }
            expectEqual(ids.count, count)
            expectTrue(costs[0] > count / 1_000, "\(costs)")
            expectEqual(Array(costs.dropFirst()), [1, 1, 1, 1])
            try await ben.create("ben/new")
            try await ben.get("\(line)&cursor=\(count)")
                .has(["total": .integer(count + 1), "next_cursor": .null])
        }
    }

    @Test func `a preview's later pages end with the grant that reached back so far`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            try await ada.create("ada/f/old")
            let folder = try await ada.id("ada/f")
            try await ada.grant("editor", on: "ada:1", to: "ben")
            let time = try await ada.moment()
            try await ada.create(["a", "b"], in: "ada/f")
            try await ada.grant("editor", on: folder, to: "ben")
            let line = "GET files/\(folder)/rewind?to=\(time)&limit=1"
            try await ben.expect(200, line)
            try await ada.expect(204, "DELETE files/ada:1/grants/ben")
            let later = try await ben.request("\(line)&cursor=1")
            expectTrue(later.string("detail").contains("you got access"))
        }
    }

    @Test(.ci) func `a team's managers are warned once, and the warning's time undoes it all`()
        throws
    {
        try APIClient.run(withSlotsFor: ["cleo"]) { ada, ben in
            let cleo = try await ada.addUser("cleo")
            try await ada.createTeam((ben, "editor"), (cleo, "manager"))
            try await ada.wait(.seconds(2))
            for index in 0..<22 { try await cleo.create("crew/\(index)", "good") }
            try await ada.wait(.seconds(2))
            for index in 0..<20 { _ = try await ben.put("crew/\(index)", "bad") }
            try await ada.wait(.seconds(2))
            let inbox = try await cleo.get("me/notifications")
            let ids = JSONValue.array(inbox.rows("notifications", "id").map { .text($0) })
            try await cleo.expect(204, "POST me/notifications/read", ["ids": ids])
            for index in 20..<22 { _ = try await ben.put("crew/\(index)", "bad") }
            try await ben.get("files/crew:1/rewind/activity").has([
                "activity": [
                    ["actions": [["action": "created", "username": "cleo", "device": ""]]],
                    ["actions": [["action": "changed", "username": "ben", "count": 22]]],
                ]
            ])

            let time = inbox.string("notifications.0.mass_change.rewind_to")
            try await cleo.end(of: try await cleo.startRewind("crew:1", to: time)).has(["items": 22]
            )
            expectEqual(try await cleo.content("crew/0"), "good")
            try await ada.wait(.seconds(2))
            let added: JSONValue = ["kind": "addedToTeam"]
            let warning: JSONValue = ["mass_change": ["username": "ben", "changed": 22]]
            try await cleo.get("me/notifications").has([
                "unread": 0, "notifications": [warning, added],
            ])
            let kinds = try await ben.get("me/notifications").rows("notifications", "kind")
            expectEqual(kinds.sorted(), ["addedToTeam", "memberAdded"])
        }
    }

    @Test func `a rewind does what its preview says, and can be undone`() throws {
        try APIClient.run { _, ben in
            let file = try await ben.create("ben/docs/a", "good")
            let gone = try await ben.create("ben/docs/b")
            let (docs, time) = (try await ben.id("ben/docs"), try await ben.moment())
            _ = try await ben.put("ben/docs/a", "encrypted")
            try await ben.expect(200, "PATCH files/\(file)", ["name": "a.locked"])
            try await ben.expect(200, "DELETE files/\(gone)")
            try await ben.create("ben/docs/ransom")

            let pages = try await ben.pages("files/\(docs)/rewind?to=\(time)&limit=3")
            pages[0].has(["counts": ["restore": 1, "move": 1, "revert": 1, "remove": 1]]).has([
                "changes": [
                    ["action": "restore", "past_path": "ben/docs/b"],
                    ["action": "move", "path": "ben/docs/a.locked", "past_path": "ben/docs/a"],
                    ["action": "revert", "id": "\(file)"],
                ]
            ])
            expectEqual(pages.last?.rows("changes", "action", "path"), ["remove ben/docs/ransom"])
            // The upload of `b` is in the same burst.
            try await ben.get("files/\(docs)/rewind/activity").has([
                "activity": [["changes": 5]]
            ])

            let job = try await ben.end(of: try await ben.startRewind(docs, to: time))
            job.has(["kind": "rewind", "status": "finished", "items": 4, "total_items": 4])
            expectEqual(try await ben.names(in: docs), ["a", "b"])
            expectEqual(try await ben.content("ben/docs/a"), "good")

            _ = try await ben.end(of: try await ben.startRewind(docs, to: job.string("undo_to")))
            expectEqual(try await ben.names(in: docs), ["a.locked", "ransom"])
            expectEqual(try await ben.content("ben/docs/a.locked"), "encrypted")
        }
    }

    @Test(.full, arguments: [2, 61]) func `each wave of overwrites is offered`(pause: Int) throws {
        try APIClient.run { _, ben in
            for content in ["good", "bad", "worse"] {
                try await ben.wait(.seconds(pause))
                for name in ["a", "b", "c"] { _ = try await ben.put("ben/\(name)", content) }
            }
            let waves = try await ben.get("files/ben:1/rewind/activity")
            waves.has(["activity": [["changes": 3], ["changes": 3], ["changes": 3]]])
            let start = try #require(ISOTime.nanoseconds(of: waves.string("activity.1.first_at")))
            let time = ISOTime.text(Timestamp(milliseconds: start / 1_000_000 - 1))
            _ = try await ben.end(of: try await ben.startRewind("ben:1", to: time))
            for name in ["a", "b", "c"] {
                expectEqual(try await ben.content("ben/\(name)"), "good")
            }
        }
    }

    @Test func `a rewind into a run of saves drops the state, and loses no text`() throws {
        try APIClient.run { _, ben in
            let url = "files/\(try await ben.create("ben/a.txt", "before"))/text"
            var etag = try await ben.get(url).string("etag")
            etag = try await ben.saveText(200, "draft", at: url + "?", over: etag, id: 1)
                .string("etag")
            let time = try await ben.moment()
            etag = try await ben.saveText(200, "last", at: url + "?", over: etag, id: 2)
                .string("etag")
            try await ben.wait(.seconds(2))

            let job = try await ben.end(of: try await ben.startRewind("ben:1", to: time))
            expectEqual(try await ben.content("ben/a.txt"), "before")
            try await ben.get(url).has(["state": .null])
            try await ben.saveText(412, "late", at: url + "?", over: etag, id: 3)

            let undo = try await ben.startRewind("ben:1", to: job.string("undo_to"))
            _ = try await ben.end(of: undo)
            expectEqual(try await ben.content("ben/a.txt"), "last")
            try await ben.get(url).has(["state": .null])
        }
    }

    @Test func `a locked file is skipped and reported`() throws {
        try APIClient.run { _, ben in
            for name in ["a", "b"] { try await ben.create("ben/\(name)", "old") }
            let time = try await ben.moment()
            for name in ["a", "b"] { _ = try await ben.put("ben/\(name)", "new") }
            try await DAVClient(ben, root: "/dav/ben/").lock("a")
            try await ben.end(of: try await ben.startRewind("ben:1", to: time)).has([
                "status": "failed", "items": 1, "total_items": 2,
                "detail": "Some items were skipped: 1 locked. Rewind again to retry",
            ])
            expectEqual(try await ben.content("ben/a"), "new")
            expectEqual(try await ben.content("ben/b"), "old")
        }
    }

    @Test func `a rewind in a full history evicts no version that it needs`() throws {
        try APIClient.run { ada, ben in
            try await ada.expect(204, "PATCH users/ben", ["quota_bytes": 100])
            let paths = ["ben/docs/a", "ben/docs/b"]
            for path in paths { try await ben.create(path, "0123456789") }
            let (docs, time) = (try await ben.id("ben/docs"), try await ben.moment())
            // This fills the history. Either revert would now evict both of the oldest versions.
            for (index, path) in (paths + Array(repeating: "ben/other", count: 5)).enumerated() {
                _ = try await ben.put(path, String(repeating: "\(index)", count: 20))
            }
            try await ben.end(of: try await ben.startRewind(docs, to: time)).has([
                "status": "finished"
            ])
            for path in paths { expectEqual(try await ben.content(path), "0123456789") }
        }
    }

    @Test func `a rewind that can't restore everything says so`() throws {
        try APIClient.run { _, ben in
            let file = try await ben.create("ben/a")
            let time = try await ben.moment()
            try await ben.expect(200, "DELETE files/\(file)")
            try await ben.expect(204, "DELETE trash/\(file)")
            try await ben.end(of: try await ben.startRewind("ben:1", to: time)).has([
                "status": "failed", "detail": "Rewound, except for 1 item that can't be restored",
            ])
        }
    }

    @Test func `an editor can't go back to before the share, or into the future`() throws {
        try APIClient.run { ada, ben in
            try await ada.create("ada/docs/a")
            let (docs, early) = (try await ada.id("ada/docs"), try await ada.moment())
            try await ada.grant("editor", on: docs, to: "ben")
            let late = try await ada.moment()
            try await ada.create("ada/docs/b")
            for time in [early, "2200-01-01T00:00:00Z", "1900-01-01T00:00:00Z"] {
                try await ben.expect(409, "GET files/\(docs)/rewind?to=\(time)").has([
                    "type": "https://holdfast.invalid/problems/outside-history"
                ])
            }
            try await ben.get("files/\(docs)/rewind?to=\(late)").has([
                "changes": [["path": "\(docs)/b"]]
            ])
            try await ben.end(of: try await ben.startRewind(docs, to: late)).has([
                "status": "finished"
            ])
            expectEqual(try await ada.names(in: docs), ["a"])
        }
    }

    @Test(.ci) func `another edge finishes the rewind of a crashed one`() throws {
        try APIClient.run(nodeCount: 5) { _, ben in
            try await ben.create("ben/keep")
            let time = try await ben.moment()
            try await ben.create((0..<200).map { "\($0)" }, in: "ben")
            let job = try await ben.at(4).startRewind("ben:1", to: time)
            ben.testbed[4].crash()
            try await ben.startRewind("ben:1", to: time).has(["id": job.value("id")])
            try await ben.expect(409, "POST files/ben:1/rewind", ["to": job.value("undo_to")])
            try await ben.end(of: job).has([
                "status": "finished", "items": 200, "undo_to": job.value("undo_to"),
            ])
            expectEqual(try await ben.names(in: "ben:1"), ["keep"])
        }
    }
}

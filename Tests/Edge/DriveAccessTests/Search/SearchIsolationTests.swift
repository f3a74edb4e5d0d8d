import Formats
import IORuntime
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// What one user stores, offers or searches for doesn't take search from another.
@Suite struct SearchIsolationTests {
    /// Virtual time doesn't pass while a query computes, so the test sets how long a step takes.
    @Test func `slow searches for a ligature don't delay another user's`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            let name = String(repeating: "\u{fdfa}", count: 83)
            try await ada.create((0..<5).map { "\($0)\(name)" }, in: "ada/d")
            try await ben.create("ben/plan")
            // This builds the indexes, so that each further search is one step.
            for user in [ada, ben] { try await user.get("search?q=plan").has(["indexing": []]) }
            let step = Duration.milliseconds(800)
            ada.testbed[0].durations.lanes[.search] = step
            let users = [ada, ada, ben]
            let waits = await Array(users.indices).concurrentResults {
                (index) async throws -> Duration in
                let (user, isVictim) = (users[index], index == 2)
                if isVictim { try await user.wait(.milliseconds(50)) }
                let start = user.testbed.simulator.now
                let response = try await user.request(
                    "GET search?q=\(isVictim ? "plan" : "\u{fdfa}")")
                if isVictim { response.has(["total": 1]) }
                return user.testbed.simulator.now - start
            }
            expectTrue(try waits[2].get() < step + .milliseconds(100), "\(waits)")
        }
    }

    @Test func `a search that misses its turn at a common drive names it as unavailable`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            try await ada.create("ada/plan")
            try await ada.grant("viewer", on: "ada:1", to: "ben")
            let target = "search?folder=ada:1&q=plan"
            let users = [ada, ben]
            for user in users { try await user.get(target).has(["unavailable": []]) }
            ada.testbed[0].durations.lanes[.search] = .milliseconds(800)
            let pages = await Array(users.indices).concurrentResults {
                (index) async throws -> Int in
                if index == 1 { try await ben.wait(.milliseconds(50)) }
                return try await users[index].get(target).list("unavailable").count
            }
            expectEqual(try pages.map { try $0.get() }, [0, 1])
        }
    }

    @Test func `a share is searched only while it is accepted, or if it is named`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            try await ben.create("ben/my plan.txt")
            try await ada.create("ada/open/in/plan.jpg")
            let (share, inner) = (try await ada.id("ada/open"), try await ada.id("ada/open/in"))
            // That another share in the drive is accepted changes nothing.
            let other = try await ada.create("ada/other")
            for id in [share, other] { try await ada.grant("viewer", on: id, to: "ben") }
            try await ben.accept(other)
            try await ben.eventually {
                try await ben.get("shares/with-me").list("shares").count == 2
            }
            try await ben.expect(204, "PUT me/photo-folders", ["included": [.text(inner)]])
            for state in ["pending", "accepted", "declined"] {
                if state != "pending" {
                    try await ben.expect(
                        204, "PATCH shares/with-me/\(share)", ["state": .text(state)])
                }
                let shared = state == "accepted" ? ["plan.jpg"] : []
                expectEqual(
                    try await ben.get("search?q=plan").rows("files", "name"),
                    shared + ["my plan.txt"])
                // The user has named this folder too.
                expectEqual(try await ben.get("photos").rows("files", "name"), ["plan.jpg"])
                try await ben.get("search?q=plan&folder=\(share)").has(["total": 1])
            }
        }
    }

    @Test func `a share that was never accepted doesn't make a search dearer`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            try await ben.create("ben/my plan.txt")
            try await ada.create((0..<3).map { "plan.\($0)" }, in: "ada/offer")
            try await ada.grant("viewer", on: ada.id("ada/offer"), to: "ben")
            try await ben.eventually {
                try await ben.get("shares/with-me").list("shares").count == 1
            }
            // A user's queries run one after another, so the time shows how many there are.
            ben.testbed[0].durations.lanes[.search] = .milliseconds(200)
            let start = ben.testbed.simulator.now
            let page = try await ben.get("search?q=plan&limit=1").has(["total": 1])
            expectEqual(page.rows("files", "name"), ["my plan.txt"])
            expectTrue(ben.testbed.simulator.now - start < .milliseconds(400))
        }
    }
}

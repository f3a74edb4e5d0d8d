import HTTPSyntax
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Synchronization
import TestSupport
import Testing

/// Tests the guarantees that sync clients and office programs rely on, while machines crash.
@Suite(.ci) struct DeviceScenarioTests {
    private static let notes = DeviceFixture.files + "/notes"

    @Test(arguments: Tier.sample([341, 342, 343] as [UInt64]))
    func `concurrent conditional edits of one file lose no line`(seed: UInt64) throws {
        try DeviceFixture.run(seed: seed) { devices in
            try await devices.sendWithRetries("PUT", Self.notes, body: Array("first".utf8))
            let edits = Edits()
            try await devices.whileMachinesCrash(devices: 3) { device in
                for number in 0..<50 {
                    let line = "\(device).\(number)"
                    let read = try await devices.sendWithRetries("GET", Self.notes)
                    let etag = try #require(read.headers.text("etag"))
                    edits.noteRead(read.text, under: etag)
                    let response = try await devices.send(
                        "PUT", Self.notes, [("If-Match", etag)], body: read.body + "\n\(line)".utf8)
                    if let response { edits.noteWrite(of: line, response.status) }
                    try await devices.pause(.milliseconds(try devices.pick(0...200)))
                }
            }
            edits.check(against: try await devices.sendWithRetries("GET", Self.notes).text)
        }
    }

    @Test(.full, arguments: Tier.sample([351, 352, 353] as [UInt64]))
    func `a device that lists only folders with new ETags misses no change`(seed: UInt64) throws {
        try DeviceFixture.run(seed: seed) { devices in
            try await devices.whileMachinesCrash(devices: 1) { _ in
                var journal = ETagJournal()
                var maxItems = 0
                for round in 0..<40 {
                    // One sync races with the changes, and the next must catch up.
                    let before = journal
                    async let crossed = before.updated(through: devices)
                    for _ in 0..<3 { try await Self.changeTree(round, through: devices) }
                    journal = try await crossed.updated(through: devices)
                    let whole = try await ETagJournal().updated(through: devices)
                    try #require(journal == whole, "round \(round)")
                    maxItems = max(maxItems, whole.etags.count)
                }
                #expect(maxItems > 10, "the tree is too small to hide a change")
            }
        }
    }

    /// Attempts one random change, which may be refused.
    private static func changeTree(_ round: Int, through devices: DeviceFixture) async throws {
        let paths = try await ETagJournal().updated(through: devices).etags.keys.sorted()
        let item = try devices.pick(paths)
        let place =
            try devices.pick(paths.filter { $0.hasSuffix("/") }) + "\(try devices.pick(0..<4))"
        let body = Array("round \(round)".utf8)
        switch try devices.pick(0..<10) {
        case 0..<3: try await devices.sendWithRetries("MKCOL", place)
        case 3..<5: try await devices.sendWithRetries("PUT", place, body: body)
        case 5..<7: try await devices.sendWithRetries("PUT", item, body: body)
        case 7..<9:
            try await devices.sendWithRetries(
                "MOVE", item, [("Destination", place), ("Overwrite", "F")])
        default: try await devices.sendWithRetries("DELETE", place)
        }
    }

    @Test(.full, arguments: Tier.sample([361, 362] as [UInt64]))
    func `chunks uploaded through different edges assemble into the original file`(seed: UInt64)
        throws
    {
        try DeviceFixture.run(seed: seed) { devices in
            try await devices.whileMachinesCrash(devices: 2) { device in
                for number in 0..<10 {
                    let folder = "/remote.php/dav/uploads/ada/\(device)-\(number)"
                    let file = "\(DeviceFixture.files)/\(device)-\(number)"
                    let chunks = (0..<3).map {
                        bytes(20_000, UInt64(100 * device + 3 * number + $0))
                    }
                    try await devices.sendWithRetries("MKCOL", folder)
                    for place in [2, 0, 1] {
                        let sent = try await devices.sendWithRetries(
                            "PUT", "\(folder)/\(place + 1)", body: chunks[place])
                        try #require(sent.status == .created, "\(sent.text)")
                        try await devices.pause(.milliseconds(try devices.pick(0...200)))
                    }
                    try await devices.sendWithRetries(
                        "MOVE", "\(folder)/.file",
                        [("Destination", file), ("OC-Total-Length", "60000")])
                    try await expectEqual(
                        devices.sendWithRetries("GET", file).body, Array(chunks.joined()))
                }
            }
        }
    }

    @Test(.full) func `a lock outlives the edge that granted it, and expires on time`() throws {
        try DeviceFixture.run(seed: 371) { devices in
            let machines = devices.testbed.cluster.machines
            func statusesOfWrites(_ headers: DeviceFixture.RequestHeaders = []) async throws -> Set<
                Status
            > {
                var statuses: Set<Status> = []
                for machine in machines {
                    statuses.insert(
                        try await devices.sendWithRetries(
                            "PUT", Self.notes, headers, body: [1], at: machine
                        )
                        .status)
                }
                return statuses
            }
            let request = """
                <lockinfo xmlns="DAV:">\
                <lockscope><exclusive/></lockscope><locktype><write/></locktype>\
                </lockinfo>
                """
            let granted = try await devices.sendWithRetries(
                "LOCK", Self.notes, [("Timeout", "Second-60")], body: Array(request.utf8),
                at: machines[0])
            let token = try #require(granted.headers.text("lock-token"))
            let end = devices.testbed.simulator.now + .seconds(60)
            try await devices.pause(.seconds(1))
            machines[0].crash()
            try await devices.restart(machines[0])

            try await devices.pause(.seconds(2))
            try await expectEqual(statusesOfWrites(), [.locked])
            try await expectEqual(statusesOfWrites([("If", "(\(token))")]), [.noContent])
            try await devices.pause(end - .seconds(2) - devices.testbed.simulator.now)
            try await expectEqual(statusesOfWrites(), [.locked])
            try await devices.pause(.seconds(3))
            try await expectEqual(statusesOfWrites(), [.noContent])
        }
    }
}

/// The devices' reads of one file, and the outcome of each line that they appended.
private final class Edits: Sendable {
    private let texts = Mutex<[String: String]>([:])
    private let outcomes = Mutex<[String: Status]>([:])

    func noteRead(_ text: String, under etag: String) {
        let earlier = self.texts.withLock { $0.updateValue(text, forKey: etag) }
        expectEqual(earlier ?? text, text, "\(etag) identifies two different contents")
    }

    func noteWrite(of line: String, _ status: Status) {
        self.outcomes.withLock { $0[line] = status }
    }

    /// Checks that the file has every acknowledged line, and no refused one.
    func check(against text: String) {
        let lines = text.split(separator: "\n").map(String.init)
        let outcomes = self.outcomes.withLock { $0 }
        expectEqual(Set(outcomes.values), [.noContent, .preconditionFailed])
        for (line, status) in outcomes.sorted(by: { $0.key < $1.key }) {
            #expect(
                lines.count { $0 == line } == (status == .noContent ? 1 : 0), "\(line): \(status)")
        }
    }
}

/// The ETags of all items by URL, as a sync client stores them. Folder URLs end with a slash.
private struct ETagJournal: Equatable, Sendable {
    private(set) var etags: [String: String] = [:]

    /// Returns the journal after one sync.
    func updated(through devices: DeviceFixture) async throws -> Self {
        var journal = self
        try await journal.update(DeviceFixture.files + "/", through: devices)
        return journal
    }

    /// Lists a folder, and recursively the subfolders whose ETags have changed.
    private mutating func update(_ folder: String, through devices: DeviceFixture) async throws {
        let listed = try await devices.list(folder) ?? [:]
        self.etags = self.etags.filter { path, _ in
            !path.hasPrefix(folder) || listed[path] != nil
                || listed.keys.contains { $0 != folder && $0.hasSuffix("/") && path.hasPrefix($0) }
        }
        for (path, etag) in listed.sorted(by: { $0.key < $1.key }) where self.etags[path] != etag {
            if path != folder, path.hasSuffix("/") {
                try await self.update(path, through: devices)
            } else {
                self.etags[path] = etag
            }
        }
    }
}

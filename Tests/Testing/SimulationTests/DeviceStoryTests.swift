import SimulatedAPI
import HTTPSyntax
import Primitives
import SimulatedRuntime
import Simulation
import Synchronization
import Testing

/// What sync clients and office programs rely on, while machines crash under their requests.
struct DeviceStoryTests {
    private static let notes = DeviceStage.files + "/notes"

    @Test(arguments: [341, 342, 343] as [UInt64])
    func `devices that edit one file under its tag lose no line`(seed: UInt64) throws {
        try DeviceStage.tell(seed: seed) { devices in
            try await devices.insist("PUT", Self.notes, body: Array("first".utf8))
            let edits = Edits()
            try await devices.whileMachinesCrash(devices: 3) { device in
                for number in 0..<50 {
                    let line = "\(device).\(number)"
                    let read = try await devices.insist("GET", Self.notes)
                    let tag = try #require(read.headers.text("etag"))
                    edits.noteRead(read.text, under: tag)
                    let answer = try await devices.send(
                        "PUT", Self.notes, [("If-Match", tag)], body: read.body + "\n\(line)".utf8)
                    if let answer { edits.noteWrite(of: line, answer.status) }
                    try await devices.pause(.milliseconds(try devices.pick(0...200)))
                }
            }
            edits.check(against: try await devices.insist("GET", Self.notes).text)
        }
    }

    @Test(arguments: [351, 352, 353] as [UInt64])
    func `a device that lists only folders with new tags misses no change`(seed: UInt64) throws {
        try DeviceStage.tell(seed: seed) { devices in
            try await devices.whileMachinesCrash(devices: 1) { _ in
                var journal = TagJournal()
                var maxItems = 0
                for round in 0..<40 {
                    // A run of the device crosses the changes. The next one must make up for that.
                    let before = journal
                    async let crossed = before.updated(through: devices)
                    for _ in 0..<3 { try await Self.changeTree(round, through: devices) }
                    journal = try await crossed.updated(through: devices)
                    let whole = try await TagJournal().updated(through: devices)
                    try #require(journal == whole, "round \(round)")
                    maxItems = max(maxItems, whole.tags.count)
                }
                #expect(maxItems > 10, "the tree stays too small to hide a change")
            }
        }
    }

    /// Makes one random change, or gets a refusal for it.
    private static func changeTree(_ round: Int, through devices: DeviceStage) async throws {
        let paths = try await TagJournal().updated(through: devices).tags.keys.sorted()
        let item = try devices.pick(paths)
        let place =
            try devices.pick(paths.filter { $0.hasSuffix("/") }) + "\(try devices.pick(0..<4))"
        let body = Array("round \(round)".utf8)
        switch try devices.pick(0..<10) {
        case 0..<3: try await devices.insist("MKCOL", place)
        case 3..<5: try await devices.insist("PUT", place, body: body)
        case 5..<7: try await devices.insist("PUT", item, body: body)
        case 7..<9:
            try await devices.insist("MOVE", item, [("Destination", place), ("Overwrite", "F")])
        default: try await devices.insist("DELETE", place)
        }
    }

    @Test(arguments: [361, 362] as [UInt64])
    func `chunks that go through any edge make the file that was sent`(seed: UInt64) throws {
        try DeviceStage.tell(seed: seed) { devices in
            try await devices.whileMachinesCrash(devices: 2) { device in
                for number in 0..<10 {
                    let folder = "/remote.php/dav/uploads/ada/\(device)-\(number)"
                    let file = "\(DeviceStage.files)/\(device)-\(number)"
                    let chunks = (0..<3).map {
                        bytes(20_000, UInt64(100 * device + 3 * number + $0))
                    }
                    try await devices.insist("MKCOL", folder)
                    for place in [2, 0, 1] {
                        let sent = try await devices.insist(
                            "PUT", "\(folder)/\(place + 1)", body: chunks[place])
                        try #require(sent.status == .created, "\(sent.text)")
                        try await devices.pause(.milliseconds(try devices.pick(0...200)))
                    }
                    try await devices.insist(
                        "MOVE", "\(folder)/.file",
                        [("Destination", file), ("OC-Total-Length", "60000")])
                    #expect(try await devices.insist("GET", file).body == Array(chunks.joined()))
                }
            }
        }
    }

    @Test func `a lock outlives the edge that granted it, and ends at its time`() throws {
        try DeviceStage.tell(seed: 371) { devices in
            let machines = devices.stage.cluster.machines
            func statusesOfWrites(_ headers: DeviceStage.RequestHeaders = []) async throws -> Set<
                Status
            > {
                var statuses: Set<Status> = []
                for machine in machines {
                    statuses.insert(
                        try await devices.insist("PUT", Self.notes, headers, body: [1], at: machine)
                            .status)
                }
                return statuses
            }
            let request = """
                <lockinfo xmlns="DAV:">\
                <lockscope><exclusive/></lockscope><locktype><write/></locktype>\
                </lockinfo>
                """
            let granted = try await devices.insist(
                "LOCK", Self.notes, [("Timeout", "Second-60")], body: Array(request.utf8),
                at: machines[0])
            let token = try #require(granted.headers.text("lock-token"))
            let end = devices.stage.simulator.now + .seconds(60)
            try await devices.pause(.seconds(1))
            machines[0].crash()
            try await devices.restart(machines[0])

            try await devices.pause(.seconds(2))
            #expect(try await statusesOfWrites() == [.locked])
            #expect(try await statusesOfWrites([("If", "(\(token))")]) == [.noContent])
            try await devices.pause(end - .seconds(2) - devices.stage.simulator.now)
            #expect(try await statusesOfWrites() == [.locked])
            try await devices.pause(.seconds(3))
            #expect(try await statusesOfWrites() == [.noContent])
        }
    }
}

/// What devices have read of one file, and what became of the lines that they added to it.
private final class Edits: Sendable {
    private let texts = Mutex<[String: String]>([:])
    private let outcomes = Mutex<[String: Status]>([:])

    func noteRead(_ text: String, under tag: String) {
        let earlier = self.texts.withLock { $0.updateValue(text, forKey: tag) }
        #expect(earlier ?? text == text, "\(tag) names two texts")
    }

    func noteWrite(of line: String, _ status: Status) {
        self.outcomes.withLock { $0[line] = status }
    }

    /// The file has every line that was acknowledged, and none that was refused.
    func check(against text: String) {
        let lines = text.split(separator: "\n").map(String.init)
        let outcomes = self.outcomes.withLock { $0 }
        #expect(Set(outcomes.values) == [.noContent, .preconditionFailed])
        for (line, status) in outcomes.sorted(by: { $0.key < $1.key }) {
            #expect(
                lines.count { $0 == line } == (status == .noContent ? 1 : 0), "\(line): \(status)")
        }
    }
}

/// The tags of all items, as a sync client keeps them. URLs of folders end with a slash.
private struct TagJournal: Equatable, Sendable {
    private(set) var tags: [String: String] = [:]

    /// The journal after one run of the client.
    func updated(through devices: DeviceStage) async throws -> Self {
        var journal = self
        try await journal.update(DeviceStage.files + "/", through: devices)
        return journal
    }

    /// Lists a folder, and those below it whose tags have changed.
    private mutating func update(_ folder: String, through devices: DeviceStage) async throws {
        let listed = try await devices.list(folder) ?? [:]
        self.tags = self.tags.filter { path, _ in
            !path.hasPrefix(folder) || listed[path] != nil
                || listed.keys.contains { $0 != folder && $0.hasSuffix("/") && path.hasPrefix($0) }
        }
        for (path, tag) in listed.sorted(by: { $0.key < $1.key }) where self.tags[path] != tag {
            if path != folder, path.hasSuffix("/") {
                try await self.update(path, through: devices)
            } else {
                self.tags[path] = tag
            }
        }
    }
}

import Catalog
import CatalogNames
import Foundation
import Primitives
import Testing
import Wire

/// `Recordings/log.txt` holds the logs of three groups, with every command in them. Each line is an
/// entry: the group, a `CommandEntry`, and the digest of everything that the group had written
/// after it.
///
/// A change of any digest means that a command has a new effect. If that is intended, record the
/// log again with `REWRITE=1 ops/test CatalogTests RecordedLog`.
@Suite struct RecordedLogTests {
    private static let file = URL(filePath: #filePath).deletingLastPathComponent()
        .appending(path: "Recordings/log.txt")

    /// Commands, and the leader's time when it evaluated them.
    @Wire struct CommandEntry: WireMessage {
        let timestamp: Timestamp
        @Limit(CatalogLimits.commandsPerEntry) let commands: [CatalogCommand]
    }

    private struct Entry {
        let group: GroupID
        let payload: [UInt8]
        let digest: String

        init(_ line: Substring) throws {
            let fields = line.split(separator: " ", omittingEmptySubsequences: false)
            try #require(fields.count == 3)
            self.group = GroupID(try #require(UInt32(fields[0])))
            self.payload = try #require(Hex.decode(String(fields[1])))
            self.digest = String(fields[2])
        }
    }

    @Test func `replaying a recorded log of every command yields the recorded digests`()
        throws
    {
        var groups: [GroupID: CatalogGroup] = [:]
        var missing = Set(EveryCommandTests.tags)
        let text = try String(contentsOf: Self.file, encoding: .utf8)
        let isRewritten = ProcessInfo.processInfo.environment["REWRITE"] == "1"
        var rewritten = ""
        for (number, line) in text.split(separator: "\n").enumerated() {
            let entry = try Entry(line)
            let group = groups[entry.group] ?? CatalogGroup(entry.group)
            groups[entry.group] = group
            let read = try? CommandEntry(decoding: entry.payload)
            // Drop entries in an outdated format; samples of their commands are appended instead.
            if isRewritten, !entry.payload.isEmpty, read?.encoded != entry.payload { continue }
            let applied = try Self.apply(entry.payload, to: group)
            // Stop at the first mismatch, since all later digests differ too.
            try #require(isRewritten || Self.digest(applied) == entry.digest, "line \(number + 1)")
            rewritten +=
                "\(entry.group.rawValue) \(Hex.encode(entry.payload)) \(Self.digest(applied))\n"
            missing.subtract(read?.commands.map { $0.operation.encoded[0] } ?? [])
        }
        if isRewritten {
            try (rewritten + Self.lines(with: missing, after: groups))
                .write(to: Self.file, atomically: true, encoding: .utf8)
        } else {
            #expect(missing == [], "commands that the log lacks, by their tags")
        }
    }

    private static func apply(_ payload: [UInt8], to group: CatalogGroup) throws -> Applied {
        guard !payload.isEmpty else { return try group.apply(payload: []) }
        let entry = try CommandEntry(decoding: payload)
        let evaluation = try group.catalog.evaluate(
            [entry.commands], at: group.index.next, clock: ClockReading(steady: entry.timestamp),
            reading: group.store)
        return try group.apply(payload: evaluation.payload)
    }

    private static func digest(_ applied: Applied) -> String {
        String(applied.position.digest, radix: 16)
    }

    /// Returns entries with samples of these commands, for each group.
    private static func lines(
        with tags: Set<UInt8>, after groups: [GroupID: CatalogGroup]
    ) throws -> String {
        var lines = ""
        for operation in try CatalogFormatTests.operations()
        where tags.contains(operation.encoded[0]) {
            for (id, group) in groups.sorted(by: { $0.key < $1.key }) {
                func record(_ command: CatalogCommand) throws {
                    let time = max(try group.view.clock().time, Timestamp(milliseconds: 1_000_000))
                    let payload = CommandEntry(timestamp: time, commands: [command]).encoded
                    let applied = try Self.apply(payload, to: group)
                    lines += "\(id.rawValue) \(Hex.encode(payload)) \(Self.digest(applied))\n"
                }
                if try group.view.session(client) == nil {
                    try record(CatalogCommand(OpenSession(client)))
                }
                if id != .system, let slot = operation.slot,
                    try group.view.ownership(of: slot) == nil
                {
                    let slots = SlotRange(first: slot, last: slot)
                    try record(CatalogCommand(AdoptSlots(slots: slots, epoch: Epoch(1))))
                }
                let sequence = try group.view.session(client)?.firstUnused ?? 0
                let identity = CommandIdentity(
                    session: client, sequence: sequence, firstUnacknowledged: sequence)
                try record(CatalogCommand(identity: identity, operation: operation))
            }
        }
        return lines
    }
}

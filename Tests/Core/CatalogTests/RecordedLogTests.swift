import Catalog
import CatalogSupport
import Foundation
import Primitives
import TestSupport
import Testing
import Wire

/// `Recordings/log.txt` holds the logs of three groups, with every command in them. Each line is an
/// entry: the group, the leader's time, a command, and the digest of everything that the group had
/// written after it.
///
/// A change of any digest means that a command has a new effect. If that is intended, record the
/// log again with `REWRITE=1 ops/test CatalogTests RecordedLog`.
@Suite struct RecordedLogTests {
    private static let file = URL(filePath: #filePath).deletingLastPathComponent()
        .appending(path: "Recordings/log.txt")

    private struct Entry {
        let group: GroupID
        let time: Timestamp
        let command: [UInt8]

        init(_ line: Substring) throws {
            let fields = line.split(separator: " ", omittingEmptySubsequences: false)
            try #require(fields.count == 4)
            self.group = GroupID(try #require(UInt32(fields[0])))
            self.time = Timestamp(milliseconds: try #require(Int64(fields[1])))
            self.command = try #require(Hex.decode(String(fields[2])))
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
            let read = try? CatalogCommand(decoding: entry.command)
            // Drop entries in an outdated format; samples of their commands are appended instead.
            if isRewritten, read?.encoded != entry.command { continue }
            let command = try #require(read, "line \(number + 1)")
            let replayed = try Self.apply(command, at: entry.time, to: group, entry.group)
            // Stop at the first mismatch, since all later digests differ too.
            try #require(isRewritten || replayed == line + "\n", "line \(number + 1)")
            rewritten += replayed
            missing.remove(command.operation.rules.tag)
        }
        if isRewritten {
            try (rewritten + Self.lines(with: missing, after: groups))
                .write(to: Self.file, atomically: true, encoding: .utf8)
        } else {
            expectEqual(missing, [], "commands that the log lacks, by their tags")
        }
    }

    /// Applies a command, and returns its line of the log.
    private static func apply(
        _ command: CatalogCommand, at time: Timestamp, to group: CatalogGroup, _ id: GroupID
    ) throws -> String {
        let evaluation = try group.catalog.evaluate(
            [[command]], at: group.index.next, clock: ClockReading(steady: time),
            reading: group.store)
        let digest = String(try group.apply(payload: evaluation.payload).position.digest, radix: 16)
        return "\(id.rawValue) \(time.milliseconds) \(Hex.encode(command.encoded)) \(digest)\n"
    }

    /// Returns entries with samples of these commands, for each group.
    private static func lines(
        with tags: Set<UInt16>, after groups: [GroupID: CatalogGroup]
    ) throws -> String {
        var lines = ""
        for operation in try CatalogFormatTests.operations()
        where tags.contains(operation.rules.tag) {
            for (id, group) in groups.sorted(by: { $0.key < $1.key }) {
                func record(_ command: CatalogCommand) throws {
                    let time = max(try group.view.clock().time, Timestamp(milliseconds: 1_000_000))
                    lines += try Self.apply(command, at: time, to: group, id)
                }
                if try group.view.stream(client) == nil {
                    try record(CatalogCommand(OpenCommandStream(client)))
                }
                if id != .system, let slot = operation.slot,
                    try group.view.ownership(of: slot) == nil
                {
                    let slots = SlotRange(first: slot, last: slot)
                    try record(CatalogCommand(AdoptSlots(slots: slots, epoch: Epoch(1))))
                }
                let sequence = try group.view.stream(client)?.firstUnused ?? 0
                let identity = CommandIdentity(
                    stream: client, sequence: sequence, firstUnacknowledged: sequence)
                try record(CatalogCommand(identity: identity, operation: operation))
            }
        }
        return lines
    }
}

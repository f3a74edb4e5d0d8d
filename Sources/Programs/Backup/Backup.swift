// Backup copies a cluster's rows and chunks to a repository, and reads them back. It knows no kind
// of row but the chunk's, so it cannot miss a new feature. `ops/design/backup.md` has the format.
//
// A `Repository` is the history of one cluster, on a `RepositoryStorage`. Each `BackupRecord` in it
// is written by `BackupRun`, read through a `BackupReader`, checked by `BackupVerification` and
// deleted by `RepositoryPrune`.

import Catalog
import Cryptography
import Formats
import Primitives
import Wire

/// One backup. Its file is written last, so everything that it refers to is durable.
@Wire package struct BackupRecord: WireMessage {
    /// The state of one group at one log index.
    @Wire package struct Group: WireMessage, Equatable {
        package let id: GroupID
        /// The log index and log time of the rows.
        package let applied: AppliedPosition
        /// The slots that the group owned, in order. Ignore its rows of other slots, which belong
        /// to a move in progress.
        @Limit(Slot.count) package let slots: [SlotRange]
        /// The blob that lists the `BackupPage`s of each family, in the order of
        /// `CatalogFamilies.all`.
        @Limit(RepositoryFormat.maxBlobBytes) let pageLists: [BlobID]

        func owns(_ slot: Slot) -> Bool { self.slots.contains { $0.contains(slot) } }
    }

    /// When the backup began, by the cluster's clock. It has every write acknowledged before.
    package let time: Timestamp
    /// Orders the backups of a repository, from 1. Their times may be wrong.
    package let sequence: UInt64
    /// The keys that wrap the secrets in the rows.
    package let masterKeys: MasterKeyRing
    /// All groups in ascending order, starting with group 0. Each slot is in exactly one.
    @Limit(CatalogLimits.groups) package let groups: [Group]
    /// The size of all rows and chunks, including those that earlier backups have too.
    package let sizeBytes: UInt64
    /// How many chunks it lacked when it was made, because no store supplied them.
    package let missingCount: UInt64
    /// The last pack that was verified, after which the next backup continues.
    @Limit(1024) let scrubPosition: String
    /// Until when the bucket refuses to delete its files, or `nil` if it isn't locked.
    package let lockedUntil: Timestamp?

    private static let sequenceDigits = 9

    package var name: String { Self.name(self.sequence, at: self.time) }

    /// Returns the sequence number in a backup's name, or 0 without one.
    static func sequence(of name: String?) -> UInt64 {
        name.flatMap { UInt64($0.prefix(Self.sequenceDigits)) } ?? 0
    }

    static func time(of name: String) -> Timestamp? {
        Self.parseTime(String(name.dropFirst(Self.sequenceDigits + 1)))
    }

    /// Parses a time in UTC such as `2026-12-27T10:39:20Z`. It may have a fraction, and omit the
    /// dashes and colons.
    package static func parseTime(_ text: String) -> Timestamp? {
        let zero = UInt8(ascii: "0")
        let digits = text.utf8.filter { !"-:.TZ".utf8.contains($0) }.map { Int($0 &- zero) }
        guard text.hasByteSuffix("Z"), digits.count >= 14, digits.allSatisfy({ $0 < 10 }) else {
            return nil
        }
        func number(_ start: Int, _ count: Int = 2) -> Int {
            (digits + [0, 0, 0])[start..<start + count].reduce(0) { $0 * 10 + $1 }
        }
        let time = CalendarTime(
            year: number(0, 4), month: number(4), day: number(6), hour: number(8),
            minute: number(10), second: number(12), millisecond: number(14, 3))
        return time.exists ? time.timestamp : nil
    }

    /// Returns whether a file is a backup, and not what an interrupted write has left.
    static func isName(_ name: String) -> Bool {
        let digit = UInt8(ascii: "0")
        return name.utf8.lazy.map { (digit...digit + 9).contains($0) ? digit : $0 }
            .elementsEqual("000000000-00000000T000000.000Z".utf8)
    }

    /// Returns a name of the form `000000042-20261227T103920.123Z`, which sorts by sequence.
    package static func name(_ sequence: UInt64, at time: Timestamp) -> String {
        String(sequence, width: Self.sequenceDigits) + "-"
            + ISOTime.text(time).filter { $0 != "-" && $0 != ":" }
    }
}

extension MasterKeyRing {
    fileprivate func encode(into writer: inout ByteWriter) { writer.writeString(self.text) }

    fileprivate func measure(into tally: inout WireTally) {
        tally.add(encoding: self.encode, decoding: Self.init(from:))
    }

    fileprivate init(from reader: inout ByteReader) throws(FormatError) {
        let text = try reader.readString(field: "master keys", limit: 4096)
        do { self = try MasterKeyRing(text: text) } catch {
            throw .invalid(field: "master keys", offset: reader.offset)
        }
    }
}

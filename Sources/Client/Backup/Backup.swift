// Backup copies a cluster's rows and chunks to a repository, and reads them back. It knows no kind
// of row but the chunk's, so it cannot miss a new feature. `Design/backup.md` has the format.
//
// A `Repository` is the history of one cluster, on a `RepositoryStorage`. Each `BackupRecord` in it
// is written by `BackupRun`, read through a `BackupReader`, checked by `BackupVerification` and
// deleted by `RepositoryPrune`.

import Catalog
import Cryptography
import Primitives
import Wire

/// One complete backup. Its file is written last, so everything that it refers to is durable.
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
    }

    /// When the backup began, by the cluster's clock. It has every write acknowledged before.
    package let time: Timestamp
    /// The time in its name, which orders the backups. It is later than `time` only if an earlier
    /// backup was made while the clock was ahead.
    package let position: Timestamp
    /// The keys that wrap the secrets in the rows.
    package let masterKeys: MasterKeyRing
    /// All groups in ascending order, starting with group 0. Each slot is in exactly one.
    @Limit(CatalogLimits.groups) package let groups: [Group]
    /// The size of all rows and chunks, including those that earlier backups have too.
    package let sizeBytes: UInt64

    package var name: String { Self.name(at: self.position) }

    /// Returns whether a file is a backup, and not what an interrupted write has left.
    static func isName(_ name: String) -> Bool {
        let digit = UInt8(ascii: "0")
        return name.utf8.lazy.map { (digit...digit + 9).contains($0) ? digit : $0 }
            .elementsEqual("00000000T000000.000Z".utf8)
    }

    /// Returns the time in the form `20261227T103920.123Z`, which sorts in order of time.
    static func name(at time: Timestamp) -> String {
        func digits(_ number: Int, _ count: Int = 2) -> String {
            String(repeating: "0", count: max(0, count - "\(number)".utf8.count)) + "\(number)"
        }
        let time = CalendarTime(time)
        return digits(time.year, 4) + digits(time.month) + digits(time.day) + "T"
            + digits(time.hour) + digits(time.minute) + digits(time.second) + "."
            + digits(time.millisecond, 3) + "Z"
    }
}

extension MasterKeyRing {
    fileprivate func encode(into writer: inout ByteWriter) { writer.writeString(self.text) }

    fileprivate init(from reader: inout ByteReader) throws(FormatError) {
        let text = try reader.readString(field: "master keys", limit: 4096)
        do { self = try MasterKeyRing(text: text) } catch {
            throw .invalid(field: "master keys", offset: reader.offset)
        }
    }
}

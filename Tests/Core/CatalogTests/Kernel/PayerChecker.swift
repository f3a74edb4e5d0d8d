import Catalog
import CatalogSupport
import OrderedStorage
import Primitives
import TestSupport
import Testing
import Wire

/// Compares the rows of every table with what its `RowPayer` allows, in a group with one drive
/// that has a quota.
///
/// A budget allows only what was really charged to it, not its limit. So a few uncharged rows are
/// found as surely as a flood that exhausts a disk.
struct PayerChecker {
    struct Amount {
        var rows = 0
        var bytes = 0

        static func + (a: Self, b: Self) -> Self {
            Self(rows: a.rows + b.rows, bytes: a.bytes + b.bytes)
        }

        /// A unit of a budget pays for as many bytes of one table as an item does of the quota.
        static func units(_ count: UInt64, rowsEach: Int = 1) -> Self {
            Self(rows: Int(count) * rowsEach, bytes: Int(count) * 4_096)
        }

        static func bytes(_ count: UInt64) -> Self {
            Self(rows: Int(count / 1_024), bytes: Int(count))
        }

        /// Rows whose size only the format limits.
        static func rows(_ count: Int) -> Self {
            Self(rows: count, bytes: count * CatalogLimits.importedRowBytes)
        }
    }

    private var stored: [ObjectIdentifier: Amount] = [:]
    private var buckets: [BucketUsage] = []
    private var userCount = 0
    private let drive: Drive
    private let root: Item
    private let days: UInt64
    private let sentParts: UInt64

    /// - Parameter sentParts: The parts that were sent, which edges count in an `UploadVolume`.
    init(_ world: DriveWorld, sentParts: Int = 0) throws {
        // Purged items are refunded at once, and their rows are removed in the background.
        try world.expireRows()
        self.drive = unwrap(try world.group.drive(world.drive))
        self.root = unwrap(try world.item(ItemPath()))
        self.days = UInt64(world.group.time.milliseconds / 86_400_000)
        self.sentParts = UInt64(sentParts)
        try #require(self.drive.quotaBytes != nil, "nothing is charged without a quota")
        for family in CatalogFamilies.all {
            let cursor = world.group.store.scan(family, .all)
            while let row = try cursor.next() {
                let kind = try RowSchema.kind(of: row.key, in: family)
                let amount = Amount(rows: 1, bytes: row.key.count + row.value.count)
                self.stored[ObjectIdentifier(kind)] = self.amount(of: kind) + amount
                if kind.byte == 0x7b { self.buckets.append(try BucketUsage(decoding: row.value)) }
                if kind.byte == 0x4e || kind.byte == 0x69 { self.userCount += 1 }
            }
        }
    }

    /// Describes each table that holds more than its payer allows.
    var excesses: [String] {
        RowSchema.kinds.compactMap { kind in
            let (has, limit) = (self.amount(of: kind), self.allowance(of: kind.payer))
            guard has.rows > limit.rows || has.bytes > limit.bytes else { return nil }
            let name = kind.byte.map { Hex.encode([$0]) } ?? "\(kind.payer)"
            return "table \(name) has \(has), but only \(limit) is paid for"
        }
    }

    private func amount(of kind: RowKind) -> Amount {
        self.stored[ObjectIdentifier(kind)] ?? Amount()
    }

    private func allowance(of payer: RowPayer) -> Amount {
        let drive = self.drive
        let bucketItems = self.buckets.reduce(0) { $0 + $1.items }
        let bucketBytes = self.buckets.reduce(0) { $0 + $1.sizeBytes }
        return switch payer {
        case .cluster, .rateLimit: .rows(1 << 32)
        case .bytes: .bytes(self.root.bytes + drive.reservedBytes + bucketBytes)
        case .items: .units(self.root.weight + bucketItems)
        case .history:
            Amount.units(drive.historyItems) + Amount.bytes(drive.trashBytes + drive.versionBytes)
        case .auxiliary: .units(drive.auxiliaryItems + bucketItems)
        // Creating an item pays for deleting it, and then for purging it.
        case .changes:
            .units(self.spent(of: "changes") + self.derived("saves", "used"), rowsEach: 3)
        case .audit: .units(self.spent(of: "audited"))
        case .derived: .bytes(drive.thumbnailBytes + self.derived("editingBytes"))
        case .uploadVolume: .units(self.sentParts)
        case .perUser(let count): .rows(count * self.userCount)
        case .perRow(let parent, let count): .rows(count * self.amount(of: parent).rows)
        case .perAnyRow(let count):
            .rows(count * self.stored.values.reduce(0) { $0 + $1.rows })
        case .anyOf(let payers): payers.reduce(Amount()) { $0 + self.allowance(of: $1) }
        }
    }

    private func derived(_ names: String...) -> UInt64 {
        let value = (["derived"] + names).reduce(self.drive as Any) { value, name in
            unwrap(Mirror(reflecting: value).descendant(name))
        }
        return unwrap(value as? UInt64)
    }

    /// Returns what was taken from one of the drive's budgets. It is exact on the first day, and
    /// later assumes that a whole day's ration was used on each day before.
    private func spent(of budget: String) -> UInt64 {
        let drive = Mirror(reflecting: self.drive)
        let used = unwrap(drive.descendant(budget, "common", "used") as? UInt64)
        let rations = unwrap(drive.descendant(budget, "taken") as? [UInt64: UInt64])
        return rations.values.reduce(used, +) + self.days * 2_000
    }
}

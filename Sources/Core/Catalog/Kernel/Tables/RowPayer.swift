/// What pays for the rows of a table, or bounds them. Every table declares one, and the tests
/// compare its rows with what was really charged. See `ops/design/tenants.md`.
///
/// The budgets are those of the drive, or of the bucket's owner, whose user caused the row. An
/// owner without a quota has no such limits.
package indirect enum RowPayer: Sendable, ExpressibleByArrayLiteral {
    /// The operator. No request of a user adds a row.
    case cluster
    /// The bytes that files, buckets and unfinished uploads hold of the quota.
    case bytes
    /// The weight of files, folders and objects. See `ItemQuota`.
    case items
    /// The `HistoryAllowance`, in bytes and in items.
    case history
    /// `Drive.auxiliaryItems`. A bucket counts the same rows among its items.
    case auxiliary
    /// `Drive.changes`. A change also pays for the rows of the deletion that undoes it.
    case changes
    /// `Drive.audited`. Sharing is refused without it, so it also pays for the recipient's rows.
    case audit
    /// The space for thumbnails, for editing states, and for each `DerivedKind`.
    case derived
    /// The sender's `UploadVolume`, for content that awaits its deletion.
    case uploadVolume
    /// At most this many rows for each user or team.
    case perUser(Int)
    /// At most this many rows for each row of another table.
    case perRow(RowKind, Int)
    /// At most this many rows for each row of any other table.
    case perAnyRow(Int)
    /// Only the rate at which a user can prove something. It is a last resort, for rows that are
    /// in another group than their user, and must not be refused.
    case rateLimit
    /// Each row is covered by one of these.
    case anyOf([RowPayer])

    package init(arrayLiteral payers: RowPayer...) { self = .anyOf(payers) }

    /// Declares an index of `parent`, or rows that are deleted with one of its rows.
    static func each<Key, Value>(_ parent: Table<Key, Value>, _ count: Int = 1) -> Self {
        .perRow(parent.kind, count)
    }
}

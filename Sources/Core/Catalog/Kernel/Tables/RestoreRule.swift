import OrderedStorage
import Primitives
import Wire

/// What restoring a backup does with a table's rows. Every table with a section declares one.
///
/// A restore fills a new cluster from groups that were read moments apart. So a row is wrong there
/// if it names old nodes, holds a secret under an old master key, may have been revoked since, or
/// depends on a row of another group. A rule depends only on its arguments, so that an interrupted
/// restore can resume. See `ops/design/restore.md`.
struct RestoreRule<Key: KeyFormat, Value> {
    var base: RowRestorer

    static var unchanged: Self {
        Self(base: RowRestorer(rewrite: { (_, value, _) throws(FormatError) in value }))
    }

    static var omitted: Self { Self(base: RowRestorer(rewrite: nil)) }
}

extension RestoreRule where Value: WireMessage {
    /// Replaces each row's value, or omits the row for `nil`.
    static func rewritten(
        _ body: @escaping @Sendable (Key.Field, Value, RestoreContext) -> Value?
    ) -> Self {
        let rewrite: RowRestorer.Step<[UInt8]?> = { (row, value, context) throws(FormatError) in
            body(try Self.fields(of: row), try Value(decoding: value), context)?.encoded
        }
        return Self(base: RowRestorer(rewrite: rewrite))
    }

    /// Restores each row unchanged, except for its secret. See `rewrapping`.
    static func rewrapped(_ store: @escaping @Sendable (Value, [UInt8]) -> Value) -> Self {
        Self.unchanged.rewrapping(store)
    }

    /// Also has the new master key wrap the row's secret, which `store` then puts into the row.
    func rewrapping(_ store: @escaping @Sendable (Value, [UInt8]) -> Value) -> Self {
        var rule = self
        rule.base.rewrap = { (bytes: [UInt8]) throws(FormatError) -> RowRestorer.Rewrap in
            let value = try Value(decoding: bytes)
            return { envelope in store(value, envelope).encoded }
        }
        return rule
    }

    /// Also adds rows that the backup lacks. They must be in the slot of the row that causes them.
    func adding(
        _ body: @escaping @Sendable (Key.Field, Value, RestoreContext) -> [ImportedRow]
    ) -> Self {
        let additions: RowRestorer.Step<[ImportedRow]> = {
            (row, value, context) throws(FormatError) in
            body(try Self.fields(of: row), try Value(decoding: value), context)
        }
        var rule = self
        rule.base.additions = additions
        return rule
    }

    private static func fields(of row: SlotRowName) throws(FormatError) -> Key.Field {
        try Table<Key, Value>(kind: row.section.kind).fields(ofKey: row.key)
    }
}

/// A `RestoreRule` without its types.
struct RowRestorer: Sendable {
    typealias Step<Output> =
        @Sendable (SlotRowName, [UInt8], RestoreContext) throws(FormatError) -> Output
    /// Returns a row's value, given its secret wrapped by the new master key.
    typealias Rewrap = @Sendable (_ envelope: [UInt8]) -> [UInt8]

    /// Returns a row's new value, or `nil` to omit it. Without this step, all rows are omitted.
    let rewrite: Step<[UInt8]?>?
    var rewrap: (@Sendable (_ value: [UInt8]) throws(FormatError) -> Rewrap)?
    var additions: Step<[ImportedRow]>?
}

/// What an area's restore rules must know about other rows. It sees the whole backup before them.
protocol AreaSurvey: Sendable {
    /// Notes a slot's row from the `rows` family.
    mutating func note(_ row: SlotRowName, _ value: [UInt8]) throws(FormatError)
}

/// All that a `RestoreRule` may depend on, apart from the row.
struct RestoreContext: Sendable {
    /// When the restore began. It becomes the restore generation of every drive.
    let started: Timestamp
    /// A change number that follows all that the old cluster can have issued.
    let lastChange: VersionID
    let surveys: [any AreaSurvey]

    func survey<Survey: AreaSurvey>(_: Survey.Type) -> Survey {
        for case let survey as Survey in self.surveys { return survey }
        brokenInvariant("the restore must have made every area's survey")
    }
}

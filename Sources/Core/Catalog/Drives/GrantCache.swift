import OrderedStorage

/// Caches the grants that the current command has read for its user and their teams.
///
/// Every write checks all ancestors of its item, and a user may be in 100 teams.
final class GrantCache {
    private unowned let entry: OpenEntry
    private var reader: (commandIndex: Int, recipients: [UserName]) = (-1, [])
    private var grants: [ItemNumber: [Grant]] = [:]

    init(_ entry: OpenEntry) { self.entry = entry }

    /// Returns `nil` if the command hasn't read these grants yet.
    func grants(on item: ItemNumber, to recipients: [UserName]) throws(StoreError) -> [Grant]? {
        if self.reader != (self.entry.commandIndex, recipients) {
            self.reader = (self.entry.commandIndex, recipients)
            self.grants = [:]
        }
        try self.entry.meter.countRow()
        return self.grants[item]
    }

    func remember(_ grants: [Grant], on item: ItemNumber) { self.grants[item] = grants }
    func forget(_ item: ItemNumber) { self.grants[item] = nil }
}

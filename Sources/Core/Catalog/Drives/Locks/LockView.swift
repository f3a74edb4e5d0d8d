import OrderedStorage
import Primitives

/// Read-only access to the locks of one drive that haven't expired. If the drive has no
/// locks, it reads no rows.
///
/// In every method, `items` are an item's ancestors from the root down, followed by the item.
///
/// A row's key has the numbers of the item's ancestors and of the item, so the locks below a folder
/// are one range of keys. A *deep* lock also covers everything below its item. A *token lock*
/// blocks every request that lacks its token, even from its holder, while a *user lock* blocks only
/// others.
struct LockView {
    private let view: CatalogView
    private let name: BucketName
    private let clock: GroupClock
    private let isEmpty: Bool
    /// Charges each lock to a command's budget, since it takes as long to decode as a row.
    private let meter: MeteredReader?

    init(
        _ view: CatalogView, _ name: BucketName, _ drive: Drive?, by clock: GroupClock,
        meter: MeteredReader? = nil
    ) {
        self.meter = meter
        self.view = view
        self.name = name
        self.clock = clock
        self.isEmpty = (drive?.lockCount ?? 0) == 0
    }

    /// Creates a query's view, as of `now` if that is later than the last entry.
    init(_ view: CatalogView, _ name: BucketName, _ drive: Drive?, at now: Timestamp)
        throws(StoreError)
    {
        var clock = try drive?.lockCount == 0 ? GroupClock() : view.clock()
        // An idle group's log time stands still, so by that alone an expired lock would still show.
        clock.time = max(clock.time, now)
        self.init(view, name, drive, by: clock)
    }

    /// Returns the locks on an item, and the deep locks on its ancestors.
    func covering(_ items: [Item]) throws(StoreError) -> [Lock] {
        guard !self.isEmpty else { return [] }
        var locks: [Lock] = []
        for index in items.indices {
            let row = try self.view.get(Tables.locks[self.name, ItemLocks.path(items[...index])])
            locks += try self.unexpired(row).filter {
                $0.options.isDeep || index == items.count - 1
            }
        }
        return locks
    }

    /// Returns the rows of an item and its descendants, or of the whole drive if `items` is empty.
    func rows(below items: [Item]) throws(StoreError) -> [(key: RowKey<ItemLocks>, locks: [Lock])] {
        guard !self.isEmpty else { return [] }
        return try self.view.collect(Tables.locks.prefix(self.name, ItemLocks.path(items))) {
            (row) throws(StoreError) in (row.key, try self.unexpired(row.value()))
        }
    }

    /// Returns whether the locks of an item or of a descendant match. It stops at the first match.
    func hasRow(below items: [Item], where matches: ([Lock]) -> Bool) throws(StoreError) -> Bool {
        guard !self.isEmpty else { return false }
        let cursor = self.view.scan(Tables.locks.prefix(self.name, ItemLocks.path(items)))
        while let row = try cursor.next() {
            if matches(try self.unexpired(row.value())) { return true }
        }
        return false
    }

    /// Returns the locks on some children of an item. It seeks past those further down.
    func on(_ children: [Item], of items: [Item]) throws(StoreError) -> [Lock] {
        guard !self.isEmpty else { return [] }
        let path = ItemLocks.path(items)
        let cursor = self.view.scan(Tables.locks.prefix(self.name, path))
        var (locks, row) = ([Lock](), try cursor.next())
        for child in children.map(\.number).sorted() {
            guard let current = row?.key else { break }
            let rows = Tables.locks.prefix(self.name, path).narrowed { $0.write(child.rawValue) }
            if current.bytes.lexicographicallyPrecedes(rows.prefix) {
                cursor.seek(rows)
                row = try cursor.next()
            }
            if let row, row.key.bytes == rows.prefix { locks += try self.unexpired(row.value()) }
        }
        return locks
    }

    /// Returns whether the subject may change an item, or add a child to it.
    func allowsChanging(_ items: [Item], by subject: Subject) throws(StoreError) -> Bool {
        subject.satisfies(try self.covering(items))
    }

    /// Returns whether the subject may move or delete an item, which also changes its folder.
    func allowsRemoving(_ items: [Item], by subject: Subject) throws(StoreError) -> Bool {
        guard try self.allowsChanging(items.dropLast(), by: subject) else { return false }
        return try !self.hasRow(below: items) { !subject.satisfies($0) }
    }

    private func unexpired(_ row: ItemLocks?) throws(StoreError) -> [Lock] {
        guard var locks = row?.locks else { return [] }
        for place in locks.indices {
            try self.meter?.countRow()
            locks[place].expires = self.clock.end(of: locks[place].lifespan)
        }
        return locks.filter { $0.expires > self.clock.time }
    }
}

extension Subject {
    /// Returns whether this is the holder of a user lock, which never blocks them. A link's visitor
    /// acts in the name of its creator, but is somebody else.
    public func isExempt(from lock: Lock) -> Bool {
        lock.options.kind != .token && lock.holder == self.user && self.link == nil
    }

    /// Returns whether this is the lock's holder, presenting its token.
    func holds(_ lock: Lock) -> Bool {
        lock.holder == self.user && self.lockTokens.contains(lock.token)
    }

    /// Returns whether the subject holds a lock on each of the locked items. One is enough for all
    /// the shared locks on an item.
    fileprivate func satisfies(_ locks: [Lock]) -> Bool {
        guard !locks.isEmpty else { return true }
        let binding = locks.filter { !self.isExempt(from: $0) }
        let held = Set(binding.filter(self.holds).map(\.item))
        return binding.allSatisfy { held.contains($0.item) }
    }
}

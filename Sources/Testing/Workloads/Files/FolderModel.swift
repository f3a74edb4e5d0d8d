/// A plain model of a folder in a drive, with its trash, versions and locks.
///
/// It assumes what the workload ensures: files and folders have different names, every lock is
/// exclusive and deep, and nothing exceeds a quota or grows a day old.
struct FolderModel: Hashable {
    /// What one atomic step of an action does.
    enum Step {
        case changed(item: Int?)
        case saw([String], items: [Int] = [])
        /// A server may give any of these reasons.
        case refused([FileOutcome.Reason])
        case continues(FileAction)
    }

    private struct Item: Hashable {
        var folder: Int?
        var name: String
        /// The content, or `nil` for a folder.
        var content: HashedContent?
        /// The server's ID, once a response has shown it.
        var id: String?
        /// Earlier contents, newest first.
        var versions: [HashedContent] = []
        var isDeleted = false
        var lock: Int?
    }

    /// A resolved place. `folder` is `nil` if the place is in no existing folder.
    private struct Found {
        var item: Int?
        var folder: Int?
        var name = ""
    }

    private static let root = -1

    /// The items, by the number of the operation that created them.
    private var items: [Int: Item]
    /// The files that uploads have created.
    private var uploads: [HashedContent: Int] = [:]

    init(rootID: String) { self.items = [Self.root: Item(name: "", id: rootID)] }

    /// Notes an item's ID. Returns `false` if that contradicts an earlier response.
    mutating func bind(_ item: Int, to id: String) -> Bool {
        if let known = self.items[item]?.id { return known == id }
        guard !self.items.values.contains(where: { $0.id == id }) else { return false }
        self.items[item]?.id = id
        return true
    }

    /// Performs the next step of the operation with this number. A refusal changes nothing.
    ///
    /// - Parameter keepsSource: Whether a file that replaces another always goes to the trash.
    mutating func perform(
        _ action: FileAction, as number: Int, token: Int? = nil, keepsSource: Bool = false
    ) -> Step {
        switch action {
        case .createFolder(let place): return self.store(nil, place, .absent, number, token)
        case .write(let place, let content, let condition):
            return self.store(content, place, condition, number, token)
        case .completeUpload(let place, let content):
            if let item = self.uploads[content] {
                return self.items[item] == nil ? .refused([.missing]) : .changed(item: item)
            }
            let step = self.store(content, place, .absent, number, token)
            if case .changed = step { self.uploads[content] = number }
            return step
        case .move(let source, let target, let replaces):
            guard let item = self.present(source) else { return .refused([.missing]) }
            return self.move(
                item, to: self.find(target), replaces: replaces, token, keepsSource: keepsSource)
        case .copy(let source, let target, let replaces):
            guard let item = self.present(source) else { return .refused([.missing]) }
            let content = self.items[item]?.content
            return self.store(content, target, replaces ? .none : .absent, number, token)
        case .delete(let place):
            guard let item = self.present(place) else { return .refused([.missing]) }
            guard self.mayRemove(item, token) else { return .refused([.locked]) }
            self.releaseLocks(below: item)
            self.items[item]?.isDeleted = true
            return .changed(item: item)
        case .restoreVersion(let place, let content):
            return self.store(content, place, .none, number, token)
        case .restore, .moveFromTrash, .purge: return self.changeTrash(action)
        case .lock, .lockExisting, .unlock, .expire: return self.changeLocks(action, number)
        case .requireLock(let lock, let place, let next):
            let found = self.find(place)
            guard self.locks(covering: found.item ?? found.folder).contains(lock) else {
                return .refused([.conflict, .missing])
            }
            return .continues(.presenting(lock: lock, next))
        case .presenting(let lock, let next): return self.perform(next, as: number, token: lock)
        case .read, .listTree, .listRoot, .listTrash, .listLocks, .listVersions:
            return self.read(action)
        }
    }

    // MARK: Changes

    private mutating func store(
        _ content: HashedContent?, _ place: FileAction.Place, _ condition: FileAction.Condition,
        _ number: Int, _ token: Int?
    ) -> Step {
        let found = self.find(place)
        var reasons = self.obstacles(at: found, token)
        let old = found.item.flatMap { self.isPresent($0) ? self.items[$0] : nil }
        switch condition {
        case .none: break
        case .absent: if old != nil { reasons.append(.conflict) }
        case .content(let expected): if old?.content != expected { reasons.append(.conflict) }
        }
        guard reasons.isEmpty else { return .refused(reasons) }
        guard let item = found.item else {
            self.items[number] = Item(folder: found.folder, name: found.name, content: content)
            return .changed(item: number)
        }
        self.replaceContent(of: item, with: content)
        return .changed(item: item)
    }

    private mutating func replaceContent(of item: Int, with content: HashedContent?) {
        if let old = self.items[item]?.content { self.items[item]?.versions.insert(old, at: 0) }
        self.items[item]?.content = content
    }

    private mutating func move(
        _ item: Int, to found: Found, replaces: Bool, _ token: Int?, keepsSource: Bool = false
    ) -> Step {
        var reasons = self.obstacles(at: found, token)
        if self.isPresent(item), !self.mayRemove(item, token) { reasons.append(.locked) }
        let replaced = found.item == item ? nil : found.item
        if self.chain(found.folder).contains(item) || replaced != nil && !replaces {
            reasons.append(.conflict)
        }
        guard reasons.isEmpty, let source = self.items[item] else { return .refused(reasons) }
        self.releaseLocks(below: item)
        guard let replaced else {
            self.items[item]?.folder = found.folder
            self.items[item]?.name = found.name
            self.items[item]?.isDeleted = false
            return .changed(item: item)
        }
        // An editor's save: the target keeps its ID, and a source without history is dropped.
        self.replaceContent(of: replaced, with: source.content)
        self.items[item]?.isDeleted = true
        // 4 is the server's `maxEmptyVersions`: WebDAV clients create a file empty, then write it.
        if !keepsSource, source.versions.count <= 4, source.versions.allSatisfy({ $0 == .empty }) {
            self.items[item] = nil
        }
        return .changed(item: replaced)
    }

    private mutating func changeTrash(_ action: FileAction) -> Step {
        func deleted(_ place: FileAction.Place) -> Int? {
            self.find(place).item.flatMap { self.isPresent($0) ? nil : $0 }
        }
        if case .restore(let place) = action, let item = deleted(place),
            let folder = self.chain(item).first(where: self.isPresent)
        {
            return .continues(
                .moveFromTrash(place, folder: folder, name: self.items[item]?.name ?? ""))
        }
        if case .moveFromTrash(let place, let folder, let name) = action, let item = deleted(place)
        {
            let found = Found(item: self.child(name, of: folder), folder: folder, name: name)
            return self.move(item, to: found, replaces: false, nil)
        }
        if case .purge(let place) = action, let item = deleted(place) {
            for below in self.subtree(item) { self.items[below] = nil }
            return .changed(item: nil)
        }
        return .refused([.missing, .conflict])
    }

    private mutating func changeLocks(_ action: FileAction, _ number: Int) -> Step {
        if case .lock(let place) = action {
            guard self.find(place).item == nil else { return .continues(.lockExisting(place)) }
            let step = self.store(.empty, place, .absent, number, nil)
            guard case .changed = step else { return step }
            return .continues(.lockExisting(place))
        }
        if case .lockExisting(let place) = action {
            guard let item = self.present(place) else { return .refused([.missing]) }
            guard self.mayRemove(item, nil) else { return .refused([.locked]) }
            self.items[item]?.lock = number
            return .changed(item: nil)
        }
        var holder: Int?
        if case .unlock(let place, let lock) = action {
            holder = self.chain(self.present(place)).first { self.items[$0]?.lock == lock }
        } else if case .expire(let lock) = action {
            holder = self.items.first { $1.lock == lock }?.key
        }
        guard let holder else { return .refused([.missing, .conflict]) }
        self.items[holder]?.lock = nil
        return .changed(item: nil)
    }

    private mutating func releaseLocks(below item: Int) {
        for below in self.subtree(item) { self.items[below]?.lock = nil }
    }

    // MARK: Reads

    private func read(_ action: FileAction) -> Step {
        if case .read(let place) = action {
            guard let item = self.present(place) else { return .refused([.missing]) }
            return .saw([self.summary(of: item)])
        }
        if case .listVersions(let place) = action {
            guard let item = self.find(place).item else { return .refused([.missing]) }
            return .saw(self.items[item]?.versions.map(\.description) ?? [])
        }
        if action == .listLocks {
            return .saw(self.items.values.compactMap(\.lock).map { _ in "lock" })
        }
        let listed = self.items.filter { item, details in
            action == .listTrash
                ? details.isDeleted
                : action == .listRoot
                    ? details.folder == Self.root && !details.isDeleted
                    : item != Self.root && self.isPresent(item)
        }
        if action == .listRoot { return .saw(listed.values.map(\.name).sorted()) }
        let lines = listed.keys.map { ("\(self.path(of: $0)) \(self.summary(of: $0))", $0) }
            .sorted { $0 < $1 }
        return .saw(lines.map(\.0), items: action == .listTree ? lines.map(\.1) : [])
    }

    /// Returns a file's content, or a folder's total size.
    private func summary(of item: Int) -> String {
        self.items[item]?.content?.description ?? "\(self.sizeBytes(of: item))"
    }

    private func sizeBytes(of item: Int) -> Int {
        self.items[item]?.content?.sizeBytes
            ?? self.items.reduce(0) {
                $0 + ($1.value.folder == item && !$1.value.isDeleted ? sizeBytes(of: $1.key) : 0)
            }
    }

    private func path(of item: Int) -> String {
        self.chain(item).dropLast().reversed().map { self.items[$0]?.name ?? "" }
            .joined(separator: "/")
    }

    // MARK: Lookups

    private func find(_ place: FileAction.Place) -> Found {
        guard let (start, details) = self.items.first(where: { $1.id == place.start }) else {
            return Found()
        }
        var found = Found(item: start, folder: details.folder, name: details.name)
        for name in place.names {
            guard let folder = found.item else { return Found() }
            found = Found(item: self.child(name, of: folder), folder: folder, name: name)
        }
        return found
    }

    private func child(_ name: String, of folder: Int) -> Int? {
        self.items.first { $1.folder == folder && $1.name == name && !$1.isDeleted }?.key
    }

    private func present(_ place: FileAction.Place) -> Int? {
        self.find(place).item.flatMap { self.isPresent($0) ? $0 : nil }
    }

    private func isPresent(_ item: Int) -> Bool {
        self.chain(item).allSatisfy { self.items[$0]?.isDeleted == false }
    }

    /// Returns an item and its ancestors, from the bottom up.
    private func chain(_ item: Int?) -> [Int] {
        item.map { Array(sequence(first: $0) { self.items[$0]?.folder }) } ?? []
    }

    private func subtree(_ item: Int) -> [Int] {
        self.items.keys.filter { self.chain($0).contains(item) }
    }

    private func locks(covering item: Int?) -> [Int] {
        self.chain(item).compactMap { self.items[$0]?.lock }
    }

    private func mayRemove(_ item: Int, _ token: Int?) -> Bool {
        (self.locks(covering: item) + self.subtree(item).compactMap { self.items[$0]?.lock })
            .allSatisfy { $0 == token }
    }

    /// Returns why nothing can be written to a place.
    private func obstacles(at found: Found, _ token: Int?) -> [FileOutcome.Reason] {
        guard let lowest = found.item ?? found.folder, self.isPresent(lowest) else {
            return [.missing]
        }
        return self.locks(covering: lowest).allSatisfy { $0 == token } ? [] : [.locked]
    }
}

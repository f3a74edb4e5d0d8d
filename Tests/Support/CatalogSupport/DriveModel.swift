package import Catalog
package import Primitives

/// A naive reference model of a drive. It keeps items in a dictionary and recomputes every lookup
/// and total.
package struct DriveModel: Sendable {
    package struct Node: Sendable {
        package fileprivate(set) var folder: ItemNumber?
        package fileprivate(set) var name: ItemName?
        /// The file's size, or `nil` for a folder.
        package fileprivate(set) var size: UInt64?
        var isDeleted = false
        /// The sizes of older versions.
        var versions: [UInt64] = []
    }

    package private(set) var nodes: [ItemNumber: Node] = [.root: Node()]
    private var next: UInt64 = 2

    package init() {}

    /// An operation in a random test.
    package enum Operation: Sendable {
        case put(ItemPath, size: UInt64, createsParents: Bool)
        case makeFolder(ItemPath, createsParents: Bool)
        case move(ItemNumber, ItemPath, replaces: Bool)
        case copy(ItemNumber, ItemPath)
        case delete(ItemNumber)
        case purge(ItemNumber)
    }

    private static let names = ["a", "b", "B", "c", "ä"].compactMap { ItemName($0) }

    /// Returns a random operation that is usually valid.
    package func operation(_ random: inout SeededGenerator) -> Operation {
        let numbers = self.numbers + [ItemNumber(rawValue: 999_999)]
        func number() -> ItemNumber { numbers.randomElement(using: &random) ?? .root }
        let count = [1, 1, 1, 2, 3].randomElement(using: &random) ?? 1
        let names = (0..<count).compactMap { _ in Self.names.randomElement(using: &random) }
        let path = ItemPath(from: number(), names)
        switch Int.random(in: 0..<20, using: &random) {
        case 0..<6:
            return .put(
                path, size: UInt64.random(in: 0...100, using: &random),
                createsParents: Bool.random(using: &random))
        case 6..<10: return .makeFolder(path, createsParents: Bool.random(using: &random))
        case 10..<14: return .move(number(), path, replaces: Bool.random(using: &random))
        case 14..<16: return .copy(number(), path)
        case 16..<19: return .delete(number())
        default: return .purge(number())
        }
    }

    /// Gives an item the number that a cluster has drawn for it.
    package mutating func renumber(_ old: ItemNumber, as new: ItemNumber) {
        let node = self.nodes.removeValue(forKey: old)
        self.nodes[new] = node
        for child in self.children(of: old) { self.nodes[child]?.folder = new }
    }

    /// The size of each file, by path.
    package var fileSizes: [String: UInt64] { self.fileSizes(in: .root, "") }

    private func fileSizes(in folder: ItemNumber, _ path: String) -> [String: UInt64] {
        var sizes: [String: UInt64] = [:]
        for child in self.children(of: folder) {
            let name = path + (self.nodes[child]?.name?.description ?? "")
            if let size = self.nodes[child]?.size {
                sizes[name] = size
            } else {
                sizes.merge(self.fileSizes(in: child, name + "/")) { $1 }
            }
        }
        return sizes
    }

    /// All item numbers, sorted so that a seed is reproducible.
    package var numbers: [ItemNumber] { self.nodes.keys.sorted() }

    package func children(of folder: ItemNumber) -> [ItemNumber] {
        self.numbers.filter {
            self.nodes[$0]?.folder == folder && self.nodes[$0]?.isDeleted == false
        }
    }

    package func isPresent(_ number: ItemNumber) -> Bool {
        guard let node = self.nodes[number], !node.isDeleted else { return false }
        return node.folder.map { self.isPresent($0) } ?? true
    }

    package func bytes(_ number: ItemNumber) -> UInt64 {
        self.nodes[number]?.size
            ?? self.children(of: number).reduce(0) { $0 + self.bytes($1) }
    }

    package func files(_ number: ItemNumber) -> UInt64 {
        self.nodes[number]?.size != nil
            ? 1 : self.children(of: number).reduce(0) { $0 + self.files($1) }
    }

    package func folders(_ number: ItemNumber) -> UInt64 {
        self.children(of: number).filter { self.nodes[$0]?.size == nil }
            .reduce(0) { $0 + 1 + self.folders($1) }
    }

    package var trashBytes: UInt64 {
        self.numbers.filter { self.nodes[$0]?.isDeleted == true }.reduce(0) { $0 + self.bytes($1) }
    }

    package var versionBytes: UInt64 { self.nodes.values.flatMap(\.versions).reduce(0, +) }

    /// The paths of all files, and of empty folders with a trailing slash.
    package var paths: [String] { self.paths(in: .root, "") }

    private func paths(in folder: ItemNumber, _ path: String) -> [String] {
        self.children(of: folder).flatMap { child -> [String] in
            let name = path + (self.nodes[child]?.name?.description ?? "")
            guard self.nodes[child]?.size == nil else { return [name] }
            let below = self.paths(in: child, name + "/")
            return below.isEmpty ? [name + "/"] : below
        }
    }

    private func isAbove(_ upper: ItemNumber, _ number: ItemNumber) -> Bool {
        guard let folder = self.nodes[number]?.folder else { return false }
        return folder == upper || self.isAbove(upper, folder)
    }

    private struct Place {
        var item: ItemNumber?
        /// The deepest existing item on the path.
        var last: ItemNumber?
        var missing: [ItemName] = []
    }

    private func find(_ path: ItemPath) -> Place {
        guard self.nodes[path.start] != nil else { return Place(missing: path.names) }
        var last = path.start
        for (place, name) in path.names.enumerated() {
            let next = self.children(of: last).first { self.nodes[$0]?.name?.key == name.key }
            guard let next else { return Place(last: last, missing: Array(path.names[place...])) }
            last = next
        }
        return Place(item: last, last: last)
    }

    /// Returns why an item can't be created at a vacant path, if it can't.
    private func refusal(to make: Place, createsParents: Bool) -> DriveRefusal? {
        guard let last = make.last else { return .noSuchItem }
        guard self.nodes[last]?.size == nil else { return .wrongKind }
        guard self.isPresent(last), make.missing.count == 1 || createsParents else {
            return .noSuchItem
        }
        return nil
    }

    private mutating func make(_ place: Place, size: UInt64?) {
        var folder = place.last
        for (index, name) in place.missing.enumerated() {
            let number = ItemNumber(rawValue: self.next)
            self.next += 1
            let isLast = index == place.missing.count - 1
            self.nodes[number] = Node(folder: folder, name: name, size: isLast ? size : nil)
            folder = number
        }
    }

    private mutating func write(_ size: UInt64, at place: Place) {
        guard let item = place.item else { return self.make(place, size: size) }
        let before = self.nodes[item]?.size ?? 0
        self.nodes[item]?.versions.append(before)
        self.nodes[item]?.size = size
    }

    /// Applies an operation. Returns the expected refusal, or `nil` if it must succeed.
    package mutating func apply(_ operation: Operation) -> DriveRefusal? {
        switch operation {
        case .put(let path, let size, let createsParents):
            let place = self.find(path)
            if let item = place.item {
                guard self.isPresent(item) else { return .noSuchItem }
                guard self.nodes[item]?.size != nil else { return .wrongKind }
            } else if let refusal = self.refusal(to: place, createsParents: createsParents) {
                return refusal
            }
            self.write(size, at: place)
        case .makeFolder(let path, let createsParents):
            let place = self.find(path)
            if let item = place.item {
                guard self.isPresent(item) else { return .noSuchItem }
                return createsParents && self.nodes[item]?.size == nil ? nil : .nameTaken
            }
            if let refusal = self.refusal(to: place, createsParents: createsParents) {
                return refusal
            }
            self.make(place, size: nil)
        case .copy(let source, let path):
            guard let node = self.nodes[source], self.isPresent(source) else { return .noSuchItem }
            guard let size = node.size else { return .wrongKind }
            let place = self.find(path)
            if let item = place.item {
                guard self.isPresent(item) else { return .noSuchItem }
                guard self.nodes[item]?.size != nil else { return .nameTaken }
            } else if let refusal = self.refusal(to: place, createsParents: false) {
                return refusal
            }
            self.write(size, at: place)
        case .delete(let item):
            guard self.isPresent(item) else { return .noSuchItem }
            guard item != .root else { return .isRoot }
            self.nodes[item]?.isDeleted = true
        case .purge(let item):
            guard self.nodes[item] != nil else { return .noSuchItem }
            guard !self.isPresent(item) else { return .notDeleted }
            let below = self.numbers.filter { self.isAbove(item, $0) }
            for number in below + [item] { self.nodes[number] = nil }
        case .move(let item, let path, let replaces):
            return self.move(item, to: path, replaces: replaces)
        }
        return nil
    }

    private mutating func move(
        _ item: ItemNumber, to path: ItemPath, replaces: Bool
    ) -> DriveRefusal? {
        guard self.nodes[item] != nil else { return .noSuchItem }
        guard item != .root else { return .isRoot }
        let place = self.find(path)
        guard let name = path.names.last else { return .nameTaken }
        if let last = place.last, last != place.item || place.item != item,
            last == item && place.item == nil || self.isAbove(item, last)
        {
            return .insideItself
        }
        var folder = place.last
        if let present = place.item {
            guard self.isPresent(present) else { return .noSuchItem }
            folder = self.nodes[present]?.folder
            if present != item {
                guard replaces, self.isPresent(item), self.nodes[present]?.size != nil,
                    let source = self.nodes[item], let size = source.size
                else { return .nameTaken }
                self.write(size, at: place)
                self.nodes[item]?.isDeleted = true
                if source.versions.allSatisfy({ $0 == 0 }) { self.nodes[item] = nil }
                return nil
            }
        } else if let refusal = self.refusal(to: place, createsParents: false) {
            return refusal
        }
        self.nodes[item]?.folder = folder
        self.nodes[item]?.name = name
        self.nodes[item]?.isDeleted = false
        return nil
    }
}

import Primitives
import SyncPlan

/// A device's disk or the server's drive. Names that differ only in case collide.
///
/// A file's content is a number. Negative numbers are symbolic links, and zero is empty.
struct ModelTree {
    struct Item: Equatable {
        var parent: UInt64
        var name: String
        /// The contents that a file has had, oldest first. A folder has none.
        var versions: [Int] = []
        var isExecutable = false
        var isOwnerOnly = false
        var modified = Timestamp(milliseconds: 0)
        /// Advances when the item or anything below it changes.
        var change: UInt64 = 0
        /// Whether the server reports the hash, which it doesn't for some uploads.
        var isHashed = true
        /// The recipients and links that the item names.
        var readers: Set<String> = []

        var attributes: NodeAttributes {
            get {
                NodeAttributes(
                    isExecutable: self.isExecutable, isOwnerOnly: self.isOwnerOnly,
                    modified: self.modified.nanoseconds)
            }
            set {
                (self.isExecutable, self.isOwnerOnly) = (
                    newValue.isExecutable, newValue.isOwnerOnly
                )
                self.modified = Timestamp(milliseconds: newValue.modified / 1_000_000)
            }
        }

        var value: Int? { self.versions.last }
        var isFolder: Bool { self.versions.isEmpty }
        var version: String { self.isFolder ? "" : "\(self.versions.count)" }
    }

    static let root: UInt64 = 1

    private(set) var items: [UInt64: Item] = [:]
    /// The deleted subtrees, each with its root first.
    private var trash: [[(number: UInt64, item: Item)]] = []
    private var counter = Self.root

    // MARK: Reading

    func children(of folder: UInt64) -> [UInt64] {
        self.items.compactMap { $1.parent == folder ? $0 : nil }.sorted()
    }

    /// Returns everything below `folder`, parents first, without the subtrees that `skips` names.
    func below(_ folder: UInt64 = root, skipping skips: (UInt64) -> Bool = { _ in false })
        -> [UInt64]
    {
        self.children(of: folder).filter { !skips($0) }.flatMap {
            self.items[$0]?.isFolder == true ? [$0] + self.below($0, skipping: skips) : [$0]
        }
    }

    func find(_ name: String, in folder: UInt64) -> UInt64? {
        self.items.first { $1.parent == folder && $1.name.lowercased() == name.lowercased() }?.key
    }

    /// Returns the folders above an item, except the root.
    func above(_ number: UInt64) -> [UInt64] {
        Array(sequence(first: number) { self.items[$0]?.parent }.dropFirst().dropLast())
    }

    /// Returns who can read what is in a folder.
    func readers(in folder: UInt64) -> Set<String> {
        Set(([folder] + self.above(folder)).flatMap { self.items[$0]?.readers ?? [] })
    }

    func readers(of number: UInt64) -> Set<String> {
        self.readers(in: self.items[number]?.parent ?? Self.root)
    }

    func path(of number: UInt64) -> String {
        guard let item = self.items[number] else { return "" }
        return item.parent == Self.root ? item.name : "\(self.path(of: item.parent))/\(item.name)"
    }

    /// Returns sorted lines such as `folder/`, `folder/file=7`, `executable=8*` and `private=9!`.
    func listing(skipping skips: (UInt64) -> Bool = { _ in false }) -> [String] {
        self.below(skipping: skips).map { number in
            guard let item = self.items[number], let value = item.value else {
                return self.path(of: number) + "/"
            }
            return "\(self.path(of: number))=\(value)\(item.isExecutable ? "*" : "")"
                + (item.isOwnerOnly ? "!" : "")
        }.sorted()
    }

    // MARK: Changing

    /// Adds an item, unless its folder is missing or its name is taken.
    mutating func create(_ item: Item) -> UInt64? {
        guard self.isFolder(item.parent), self.find(item.name, in: item.parent) == nil else {
            return nil
        }
        let number = self.counter + 1
        self.items[number] = item
        self.touch(number)
        return number
    }

    mutating func update(_ number: UInt64, _ change: (inout Item) -> Void) {
        guard var item = self.items[number] else { return }
        change(&item)
        self.touch(number)
        self.items[number] = item
        self.touch(number)
    }

    /// Moves an item, unless that would replace another or put a folder inside itself.
    mutating func move(_ number: UInt64, to parent: UInt64, _ name: String) -> Bool {
        guard self.isFolder(parent), self.find(name, in: parent) ?? number == number,
            parent != number, !self.below(number).contains(parent)
        else { return false }
        self.update(number) { ($0.parent, $0.name) = (parent, name) }
        return true
    }

    mutating func delete(_ number: UInt64) {
        self.touch(number)
        let numbers = [number] + self.below(number)
        self.trash.append(numbers.compactMap { key in self.items[key].map { (key, $0) } })
        for number in numbers { self.items[number] = nil }
    }

    /// Applies moves and deletions at once. A move creates the folders on its path.
    mutating func rearrange(
        _ moves: [(number: UInt64, folder: UInt64, path: [String])], deleting deletions: [UInt64]
    ) -> Bool {
        for move in moves { self.update(move.number) { $0.parent = 0 } }
        for number in deletions where self.items[number] != nil { self.delete(number) }
        var created: Set<UInt64> = []
        for move in moves {
            var folder = move.folder
            for name in move.path.dropLast() {
                let known = self.find(name, in: folder).flatMap { created.contains($0) ? $0 : nil }
                guard let next = known ?? self.create(Item(parent: folder, name: name)) else {
                    return false
                }
                created.insert(next)
                folder = next
            }
            guard let name = move.path.last, self.move(move.number, to: folder, name) else {
                return false
            }
        }
        return true
    }

    /// Restores what was deleted last, if its place is free.
    mutating func restore() {
        guard let subtree = self.trash.popLast(), let top = subtree.first?.item,
            self.isFolder(top.parent), self.find(top.name, in: top.parent) == nil
        else { return }
        for (number, item) in subtree {
            self.items[number] = item
            self.touch(number)
        }
    }

    private func isFolder(_ number: UInt64) -> Bool {
        number == Self.root || self.items[number]?.isFolder == true
    }

    private mutating func touch(_ number: UInt64) {
        self.counter += 1
        var current = number
        while let item = self.items[current] {
            self.items[current]?.change = self.counter
            current = item.parent
        }
    }
}

// MARK: - A user's commands

extension ModelTree {
    /// Runs commands that are separated by semicolons, and skips those that are impossible.
    ///
    /// They are `write PATH VALUE`, `mkdir PATH`, `rm PATH`, `mv PATH PATH`, `chmod PATH`, which
    /// flips the executable bit, `hide PATH`, which flips owner-only, `touch PATH`,
    /// `share PATH READER` and `restore`.
    mutating func run(_ script: String, at now: Timestamp, isHashed: Bool = true) {
        for command in script.split(separator: ";") {
            let words = command.split(separator: " ").map(String.init)
            guard words.count > 1, let (parent, name) = self.place(words[1]) else {
                if words == ["restore"] { self.restore() }
                continue
            }
            switch (words[0], self.find(name, in: parent)) {
            case ("mkdir", nil): _ = self.create(Item(parent: parent, name: name))
            case ("write", let number):
                guard let value = Int(words[2]) else { continue }
                let file = Item(
                    parent: parent, name: name, versions: [value], modified: now, isHashed: isHashed
                )
                guard let number else {
                    _ = self.create(file)
                    continue
                }
                guard !self.isFolder(number) else { continue }
                self.update(number) {
                    $0.versions.append(value)
                    ($0.modified, $0.isHashed) = (now, isHashed)
                    if value < 0 { ($0.isExecutable, $0.isOwnerOnly) = (false, false) }
                }
            case ("share", let number?): self.update(number) { $0.readers.insert(words[2]) }
            case ("rm", let number?): self.delete(number)
            case ("mv", let number?):
                if let (parent, name) = self.place(words[2]) {
                    _ = self.move(number, to: parent, name)
                }
            case ("chmod", let number?) where self.items[number]?.value ?? 0 > 0:
                self.update(number) { $0.isExecutable.toggle() }
            case ("hide", let number?) where self.items[number]?.value ?? 1 > 0:
                self.update(number) { $0.isOwnerOnly.toggle() }
            case ("touch", let number?) where !self.isFolder(number):
                self.update(number) { $0.modified = now }
            default: break
            }
        }
    }

    /// Resolves a path, in which `_` stands for a space.
    private func place(_ path: String) -> (parent: UInt64, name: String)? {
        var names = path.split(separator: "/").map { String($0.map { $0 == "_" ? " " : $0 }) }
        guard let last = names.popLast() else { return nil }
        let parent = names.reduce(Self.root as UInt64?) { folder, name in
            folder.flatMap { self.find(name, in: $0) }
        }
        return parent.map { ($0, last) }
    }

    /// Returns a random script that writes no content other than `value`.
    ///
    /// There are so few names that edits on different devices often collide.
    func randomScript(writing value: Int, using random: inout SeededGenerator) -> String {
        let numbers = self.below()
        func pick(_ numbers: [UInt64]) -> String {
            let path = numbers.randomElement(using: &random).map(self.path) ?? "a"
            return String(path.map { $0 == " " ? "_" : $0 })
        }
        let (folders, files) = (
            numbers.filter(self.isFolder), numbers.filter { !self.isFolder($0) }
        )
        let (item, other, file) = (pick(numbers), pick(numbers), pick(files))
        let (folder, parent) = (pick(folders), pick(folders))
        let name = ["a", "b", "c", "d", "A", "B", "e", "t.tmp"].randomElement(using: &random) ?? ""
        let new = Int.random(in: 0..<3, using: &random) == 0 ? name : "\(parent)/\(name)"
        return [
            "write \(new) \(value)", "write \(new) \(value)", "write \(file) \(value)",
            "write \(file) \(value)", "write \(file) \(value)", "mkdir \(new)", "mkdir \(new)",
            "mkdir \(new); write \(new)/a \(value)", "rm \(item)", "rm \(file)", "chmod \(file)",
            "mv \(item) \(new)", "mv \(item) \(new)", "mv \(folder) \(parent)/\(name)",
            "mv \(item) \(item.uppercased())",
            "mv \(item) swap; mv \(other) \(item); mv swap \(other)",
            "mv \(item) \(new); write \(item) \(value)", "rm \(item); mkdir \(item)",
            "rm \(item); write \(item) \(value)", "mv \(item) swap; rm \(other); mv swap \(other)",
            "mv \(item) swap; mkdir \(item); mv swap \(item)/\(name)", "restore",
            "hide \(file)", "touch \(file)",
            "write \(file) \(value); mv \(folder) \(parent)/\(name)",
            "mv \(file) \(new); write \(new) \(value)",
        ].randomElement(using: &random) ?? ""
    }
}

extension Content {
    /// Creates the content that `value` stands for. Sizes are often equal.
    init(_ value: Int, isHashed: Bool = true) {
        self.init(
            hash: isHashed ? Array("\(value)".utf8) : nil,
            sizeBytes: value == 0 ? 0 : 1_023 + UInt64(value.magnitude % 2), isLink: value < 0)
    }

    var value: Int? { self.hash.flatMap { Int(String(decoding: $0, as: UTF8.self)) } }
}

import Formats
import OrderedStorage
import Primitives

/// The part of a `SearchIndex` that has a `WordFilter` for each content. Only searches in contents
/// fill it, and only with memory that the names don't need.
struct TextIndex: Sendable {
    private enum Text: Sendable {
        /// The text hasn't been extracted yet.
        case absent
        /// The file couldn't be decoded, or its filter didn't fit until the next rebuild.
        case dropped
        case filter(WordFilter, isTruncated: Bool)

        var filterBytes: Int {
            if case .filter(let filter, _) = self { filter.bytes.count } else { 0 }
        }
    }

    /// The `SearchIndex.Entry.text` of a folder, or of a file whose format has no text.
    static let noText: Int32 = -1
    /// That of a file whose filter hasn't been looked up.
    static let unread: Int32 = -2
    /// A text, its share of `positions`, and the header of its filter's array.
    private static let bytesPerText = 112
    /// How much of a filter is read, and how many entries are skipped, in the time of a small row.
    private static let filterBytesPerRow = 1_024
    private static let entriesPerRow = 1_024

    private var texts: [Text] = []
    private var positions: [ManifestID: Int32] = [:]
    /// The key in `Tables.textsByAge` up to which `texts` is current.
    private var followed: (stored: VersionID, manifest: ManifestID)?
    private(set) var sizeBytes = 0

    /// The number of contents, including former ones.
    var count: Int { self.texts.count }

    /// Returns whether a file may have all of the words, and notes in `status` what isn't known.
    func mayContain(
        _ query: SearchQuery, in entry: SearchIndex.Entry, _ status: inout ContentStatus
    ) -> Bool {
        guard entry.text != Self.noText else { return false }
        let text: Text = entry.text == Self.unread ? .dropped : self.texts[Int(entry.text)]
        switch text {
        case .absent: status.unindexed += 1
        case .dropped: status.isLimited = true
        case .filter(let filter, let isTruncated):
            if isTruncated { status.truncated += 1 }
            return query.mayMatch(filter)
        }
        return false
    }

    /// Frees all filters.
    mutating func removeAll(from entries: inout [SearchIndex.Entry]) {
        self = TextIndex()
        for index in entries.indices where entries[index].text != Self.noText {
            entries[index].text = Self.unread
        }
    }

    /// Reads filters until the budget is spent. Returns whether it has read all that fit.
    ///
    /// - Parameter entries: They must be up to date.
    mutating func update(
        _ entries: inout [SearchIndex.Entry], from drive: DriveView, maxBytes: Int,
        _ budget: inout IndexingBudget
    ) throws(StoreError) -> Bool {
        // Storing a text doesn't change its file, so the entries don't show it. Whatever is stored
        // from now on is newer than the root's last change.
        let last = self.followed ?? (entries[0].content, ManifestID(VersionID(position: 0)))
        self.followed = last
        let start = (drive.name, last.0, last.1)
        let cursor = drive.view.scan(Tables.textsByAge.prefix(drive.name).after(start))
        while let row = try cursor.next() {
            let (_, stored, manifest) = try row.fields()
            if let position = self.positions[manifest] {
                try self.read(manifest, into: Int(position), from: drive, maxBytes, &budget)
            }
            self.followed = (stored, manifest)
            budget.spend(reading: 1)
            if budget.isSpent { return false }
        }
        drive.view.charge(rows: entries.count / Self.entriesPerRow)
        for index in entries.indices.reversed() where entries[index].text == Self.unread {
            let manifest = ManifestID(entries[index].content)
            if let position = self.positions[manifest] {
                entries[index].text = position
                continue
            }
            guard self.sizeBytes + Self.bytesPerText <= maxBytes else { break }
            entries[index].text = Int32(self.count)
            self.positions[manifest] = entries[index].text
            self.texts.append(.absent)
            self.sizeBytes += Self.bytesPerText
            try self.read(manifest, into: self.count - 1, from: drive, maxBytes, &budget)
            if budget.isSpent { return false }
        }
        return true
    }

    private mutating func read(
        _ manifest: ManifestID, into position: Int, from drive: DriveView, _ maxBytes: Int,
        _ budget: inout IndexingBudget
    ) throws(StoreError) {
        budget.spend(reading: SearchIndex.lookupCost)
        guard let found = try drive.textRow(of: manifest)?.derivation else { return }
        budget.spend(computing: found.filter.count / Self.filterBytesPerRow)
        self.sizeBytes -= self.texts[position].filterBytes
        self.texts[position] =
            found.failure == nil && self.sizeBytes + found.filter.count <= maxBytes
            ? .filter(WordFilter(bytes: found.filter), isTruncated: found.isTruncated) : .dropped
        self.sizeBytes += self.texts[position].filterBytes
    }
}

extension DriveView {
    /// Returns the result of extracting a content's text, or `nil` if there is none yet.
    func textRow(of manifest: ManifestID) throws(StoreError) -> DerivedRow? {
        try self.view.get(Tables.derived[self.name, manifest, DerivedKind.text])
    }
}

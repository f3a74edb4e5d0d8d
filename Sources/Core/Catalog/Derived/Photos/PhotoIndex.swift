import OrderedStorage
import Primitives

/// The part of a `SearchIndex` that dates photos and videos. Sidecars, pairs and copies are
/// matched by each query, so it doesn't matter in which order files arrive, move and go.
///
/// A *tile* is one entry of the timeline. A *sidecar* is a separate file with a photo's metadata,
/// such as its date. A *pair* is a still image with its *companions*, the raw file or video of the
/// same shot, which share the still's tile. *Litter* is what doesn't belong in a timeline, such as
/// thumbnails and caches.
struct PhotoIndex: Sendable {
    /// A photo, a video or a sidecar.
    struct File: Sendable {
        /// The position in `SearchIndex.entries`.
        let position: Int32
        /// A value that files with equal content share.
        var contentKey: UInt64 = 0
        /// The hash of the folded name without its extension.
        var stem: UInt64 = 0
        var pairID: UInt64 = 0
        /// Whether it is an image other than a raw file, and so can be the tile of a pair.
        var isStill = false
        var isLitter = false
        /// It is `nil` until a decoder has looked for a location.
        var hasLocation: Bool?
        var isDecodable = false
        var isUnread = false
        var isAwaited = false
        /// The dates in the content and in the name.
        var decoded: MediaDate?
        var named: MediaDate?
        var keys: SidecarKeys?
    }

    /// How many files a query may check again in vain.
    private static let maxMisses = 2_000
    /// How much of a name is searched for a date in the time that reading a row takes.
    private static let nameBytesPerRow = 32

    private(set) var files: [File] = []
    /// The positions in `SearchIndex.entries` of the files that mark their folders as `Litter`.
    private(set) var markers: Set<Int32> = []
    /// The files that are new or have changed.
    private var unread: [Int] = []
    /// Those that weren't decoded yet at the last lookup. Decoding doesn't change the item.
    private var awaited: [Int] = []
    /// The drive's coverage at the last update, which decides whether a row is final.
    private var coverage = Coverage()

    var sizeBytes: Int {
        self.files.count * (MemoryLayout<File>.stride + 8) + self.markers.count * 16
    }

    /// Records that a file is new or has changed.
    mutating func store(_ item: Item, at position: Int32, _ entry: inout SearchIndex.Entry) {
        let name = item.name.key
        if Litter.isMarker(name) {
            self.markers.insert(position)
        } else {
            self.markers.remove(position)
        }
        guard entry.isPhoto || entry.photo != nil || item.mayBeSidecar else { return }
        let index = entry.photo.map(Int.init) ?? self.files.count
        if entry.photo == nil { self.files.append(File(position: position)) }
        entry.photo = Int32(index)
        self.files[index].contentKey =
            item.file?.details.contentHash?.prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
            ?? entry.content.position
        self.files[index].isDecodable = WorkKind.thumbnails.applies(to: item)
        let stemCount = name.lastIndex(of: UInt8(ascii: ".")) ?? name.count
        self.files[index].stem = StableHash.of(name.prefix(stemCount))
        self.files[index].isStill = entry.type == .image && item.format.decoder != .raw
        self.files[index].isLitter = Litter.includes(file: name)
        self.markUnread(index)
    }

    private mutating func markUnread(_ index: Int) {
        if !self.files[index].isUnread { self.unread.append(index) }
        self.files[index].isUnread = true
    }

    /// Reads dates until the budget is spent. Returns whether it has finished.
    mutating func update(
        _ entries: [SearchIndex.Entry], names: [UInt8], from drive: DriveView,
        _ budget: inout IndexingBudget
    ) throws(StoreError) -> Bool {
        if let coverage = try drive.row()?.derived.coverage,
            coverage.revision != self.coverage.revision
        {
            self.coverage = coverage
            for index in self.files.indices { self.markUnread(index) }
        }
        var (checked, misses) = (0, 0)
        defer { self.awaited.removeFirst(checked) }
        for index in self.unread.count < Self.maxMisses ? self.awaited : [] {
            guard misses < Self.maxMisses else { break }
            guard budget.hasRows else { return false }
            self.files[index].isAwaited = false
            try self.lookUp(index, entries, in: drive)
            checked += 1
            if self.files[index].isAwaited {
                misses += 1
            } else {
                budget.spend(reading: SearchIndex.lookupCost)
            }
        }
        while budget.hasRows, let index = self.unread.last {
            budget.spend(reading: 2 * SearchIndex.lookupCost)
            try self.lookUp(index, entries, in: drive)
            let entry = entries[Int(self.files[index].position)]
            let name = names[entry.name]
            budget.spend(computing: name.count / Self.nameBytesPerRow)
            // Pixel phones name their files in UTC. A date in the future is some other number.
            self.files[index].named = MediaDate.first(
                in: name, isUTC: name.starts(with: "pxl_".utf8)
            )
            .flatMap { $0.milliseconds - 2 * MediaDate.dayMilliseconds < entry.updated ? $0 : nil }
            self.files[index].keys = SidecarKeys(of: name, in: entry.parent)
            self.files[index].isUnread = false
            self.unread.removeLast()
            if budget.isSpent { break }
        }
        return self.unread.isEmpty
    }

    private mutating func lookUp(
        _ index: Int, _ entries: [SearchIndex.Entry], in drive: DriveView
    ) throws(StoreError) {
        let file = self.files[index]
        let entry = entries[Int(file.position)]
        let row = try drive.view.thumbnails(of: ManifestID(entry.content), in: drive.name)
        self.files[index].decoded = row?.details.taken
        self.files[index].pairID = row?.details.pairID ?? 0
        self.files[index].hasLocation = row?.hasLocation
        guard row?.isOutdated(under: self.coverage) ?? true, file.isDecodable, !file.isAwaited,
            entry.parent != SearchIndex.Entry.detached
        else { return }
        self.files[index].isAwaited = true
        self.awaited.append(index)
    }
}

extension ThumbnailRow {
    /// It is `nil` if unknown: release 0.1.0 didn't look, and a decoder may fail before the tags.
    fileprivate var hasLocation: Bool? {
        if self.details.hasLocation { return true }
        let isDecoded = self.head != nil && self.derivation.failure == nil
        return isDecoded && self.derivation.revision > 0 && !self.derivation.isProvisional
            ? false : nil
    }
}

extension SearchIndex {
    /// The steps of a `ScanBudget` for one file in one of a timeline's passes, most of which hash.
    static let stepsPerPhoto = 128

    /// Finds and counts photos and videos by their wall-clock time. The index must be up to date.
    ///
    /// - Parameter tops: The folders that the user may read with everything below them.
    /// - Returns: Nothing if the budget runs out, since half a pass would give wrong dates.
    func timeline(of query: SearchQuery, below tops: [ItemNumber], _ budget: inout ScanBudget)
        -> Matches
    {
        let options = query.options
        let includesAfter = query.after.map { $0.drive < query.drive } ?? false
        let (from, until) = (
            options.from?.milliseconds ?? .min, options.until?.milliseconds ?? .max
        )
        var matches = Matches()
        var files = self.photoFiles(below: tops, except: query.excluded, &budget)
        var located: Set<ItemNumber> = []
        // A link also exposes the files that have no tile.
        for file in files where query.pairsPhotos && self.entries[Int(file.position)].isPhoto {
            guard budget.spend(Self.stepsPerPhoto) else { break }
            if file.hasLocation == true { located.insert(self.entries[Int(file.position)].number) }
            if file.hasLocation == nil, file.isDecodable { matches.undecoded += 1 }
        }
        files.removeAll { $0.isLitter }
        if query.pairsPhotos { matches.companions = self.takeCompanions(from: &files, &budget) }
        for (still, others) in matches.companions where budget.spend(Self.stepsPerPhoto) {
            for other in others where located.remove(other) != nil { located.insert(still) }
        }
        matches.withLocation = located
        let photos = self.distinctPhotos(among: files, matches.companions, &budget)
        for (number, date) in photos.reversed() where budget.spend(Self.stepsPerPhoto) {
            let time = date.wallClock(utcOffsetMinutes: options.utcOffsetMinutes)
            guard from <= time, time < until else { continue }
            matches.total += 1
            let day = CalendarTime(Timestamp(milliseconds: time))
            matches.months[UInt32(day.year * 100 + day.month), default: 0] += 1
            let key = SearchPosition.Key(rank: 0, milliseconds: time, number: number)
            if let after = query.after?.key, includesAfter ? key < after : key <= after { continue }
            matches.add(key, limit: query.limit)
        }
        matches.trim(to: query.limit)
        return budget.isSpent ? Matches() : matches
    }

    /// Returns one file for each content: the one with the most companions, then a still, then the
    /// one with the best kind of date, and then the oldest.
    private func distinctPhotos(
        among files: [PhotoIndex.File], _ companions: [ItemNumber: [ItemNumber]],
        _ budget: inout ScanBudget
    ) -> [(number: ItemNumber, date: MediaDate)] {
        func rank(_ entry: Entry, _ date: MediaDate) -> (Int, Int, UInt8, Int64, Int64, ItemNumber)
        {
            let count = companions[entry.number]?.count ?? 0
            let type = entry.type == .image ? 0 : 1
            return (
                -count, type, date.kind.rawValue, date.milliseconds, entry.updated, entry.number
            )
        }
        var sidecars: [UInt64: MediaDate] = [:]
        for file in files where !self.entries[Int(file.position)].isPhoto {
            guard budget.spend(Self.stepsPerPhoto) else { break }
            guard let keys = file.keys, let date = file.decoded else { continue }
            for key in [keys.own.exact, keys.own.loose]
            where date.milliseconds < sidecars[key]?.milliseconds ?? .max { sidecars[key] = date }
        }
        var photos: [(number: ItemNumber, date: MediaDate)] = []
        var byContent = [UInt64: Int](minimumCapacity: files.count)
        for file in files where self.entries[Int(file.position)].isPhoto {
            guard budget.spend(Self.stepsPerPhoto) else { break }
            let entry = self.entries[Int(file.position)]
            let recorded = file.decoded ?? file.keys?.date(in: sidecars)
            var date = recorded ?? file.named ?? MediaDate(.modified, entry.modified)
            // A name that agrees with a time in UTC supplies its time zone.
            if date.kind == .instant, let named = file.named, named.kind == .wallClock,
                (named.milliseconds &- date.milliseconds).magnitude < MediaDate.dayMilliseconds
            {
                date = named
            }
            guard let index = byContent[file.contentKey] else {
                byContent[file.contentKey] = photos.count
                photos.append((entry.number, date))
                continue
            }
            let other = photos[index]
            if let position = self.positions[other.number],
                rank(entry, date) < rank(self.entries[Int(position)], other.date)
            {
                photos[index] = (entry.number, date)
            }
        }
        return photos
    }

    private enum Scope { case outside, inside, litter }

    /// Returns the files for which the nearest of the given items is a top. Those with a folder of
    /// `Litter` below that top are marked as litter. The top itself was chosen, so its name and its
    /// markers don't count, unless it is the root.
    private func photoFiles(
        below tops: [ItemNumber], except excluded: [ItemNumber], _ budget: inout ScanBudget
    ) -> [PhotoIndex.File] {
        budget.spend(self.entries.count)
        var scopes = [Scope?](repeating: nil, count: self.entries.count)
        for (items, value) in [(tops, Scope.inside), (excluded, Scope.outside)] {
            for position in items.compactMap({ self.positions[$0] }) {
                scopes[Int(position)] = value
            }
        }
        // A marker's entry follows its moves, and is detached when it is deleted.
        var marked: Set<Int32> = []
        for position in self.photos.markers where budget.spend(Self.stepsPerPhoto) {
            marked.insert(self.entries[Int(position)].parent)
        }
        if let root = self.positions[.root], marked.contains(root), scopes[Int(root)] == .inside {
            scopes[Int(root)] = .litter
        }
        func scope(of folder: Int32, depth: Int) -> Scope {
            guard folder != Entry.detached, depth <= CatalogLimits.itemDepth else {
                return .outside
            }
            if let known = scopes[Int(folder)] { return known }
            let entry = self.entries[Int(folder)]
            budget.spend(Self.stepsPerPhoto)
            var found = scope(of: entry.parent, depth: depth + 1)
            if found == .inside,
                marked.contains(folder) || Litter.includes(folder: self.names[entry.name])
            {
                found = .litter
            }
            scopes[Int(folder)] = found
            return found
        }
        var files: [PhotoIndex.File] = []
        for var file in self.photos.files {
            guard budget.spend(Self.stepsPerEntry) else { break }
            let position = Int(file.position)
            // Only a lone top can be a file, since a companion is returned with its still's access.
            let own = tops.count == 1 ? scopes[position] : nil
            let found = own ?? scope(of: self.entries[position].parent, depth: 0)
            if found == .litter { file.isLitter = true }
            if found != .outside { files.append(file) }
        }
        return files
    }
}

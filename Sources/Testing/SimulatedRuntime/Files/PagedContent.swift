import Primitives

/// The contents of a file, both as processes see them and as they would survive a power cut.
///
/// Pages that were never written or were punched out are holes. The durable version of each
/// modified page is saved, and the changes since the last sync are kept in order, so that a power
/// cut can apply any subset of them.
struct PagedContent {
    static let pageBytes = 4096
    /// The unit of atomic writes: a torn write changes some sectors but not others.
    static let sectorBytes = 512

    private static let zeroPage = [UInt8](repeating: 0, count: Self.pageBytes)

    private enum Change {
        case write(offset: Int, bytes: [UInt8])
        case punch(Range<Int>)
        case resize(Int)
    }

    private(set) var sizeBytes: UInt64 = 0
    private(set) var allocatedPages = 0

    private var pages: [[UInt8]?] = []
    private(set) var durableSize = 0
    private(set) var syncCount = 0
    /// The durable versions of modified pages; an inner `nil` is a hole.
    private var durablePages: [Int: [UInt8]?] = [:]
    private var unsynced: [Change] = []

    private(set) var unsyncedBytes = 0
}

// MARK: - Reads and writes

extension PagedContent {
    func read(into buffer: UnsafeMutableRawBufferPointer, at offset: Int) -> Int {
        let count = max(0, min(buffer.count, Int(self.sizeBytes) - offset))
        var done = 0
        while done < count {
            let (page, start) = (offset + done).quotientAndRemainder(dividingBy: Self.pageBytes)
            let part = min(count - done, Self.pageBytes - start)
            let target = UnsafeMutableRawBufferPointer(rebasing: buffer[done..<done + part])
            if page < self.pages.count, let bytes = self.pages[page] {
                target.copyBytes(from: bytes[start..<start + part])
            } else {
                for index in target.indices { target[index] = 0 }
            }
            done += part
        }
        return count
    }

    /// Reads as `O_DIRECT` does. Dirty pages are written back first, so they read as visible. Pages
    /// that a failed sync marked clean read as they are on the device.
    func readDevice(into buffer: UnsafeMutableRawBufferPointer, at offset: Int) -> Int {
        let count = self.read(into: buffer, at: offset)
        let dirty = Set(self.touchedPages())
        for page in self.pageRange(offset..<offset + count) where !dirty.contains(page) {
            guard let durable = self.durablePages[page] else { continue }
            let bytes = durable ?? Self.zeroPage
            let start = page * Self.pageBytes
            for position in max(start, offset)..<min(start + Self.pageBytes, offset + count) {
                buffer[position - offset] = bytes[position - start]
            }
        }
        return count
    }

    func durablePage(_ page: Int) -> [UInt8]? {
        if let saved = self.durablePages[page] { return saved }
        return page < self.pages.count ? self.pages[page] : nil
    }

    /// Returns the number of pages that a write to the range would allocate.
    func newPages(for range: Range<Int>) -> Int {
        self.pageRange(range).count { $0 >= self.pages.count || self.pages[$0] == nil }
    }

    mutating func write(_ bytes: [UInt8], at offset: Int) {
        guard !bytes.isEmpty else { return }
        self.unsynced.append(.write(offset: offset, bytes: bytes))
        self.unsyncedBytes += bytes.count
        self.saveDurablePages(self.pageRange(offset..<offset + bytes.count))
        self.applyWrite(bytes[...], at: offset)
    }

    mutating func punch(_ wanted: Range<Int>) {
        let range = wanted.clamped(to: 0..<self.pages.count * Self.pageBytes)
        self.unsynced.append(.punch(range))
        self.saveDurablePages(self.pageRange(range))
        self.applyPunch(range)
    }

    mutating func resize(to size: Int) {
        self.unsynced.append(.resize(size))
        if size < Int(self.sizeBytes) {
            self.saveDurablePages(
                self.pageRange(size..<max(size, self.pages.count * Self.pageBytes)))
        }
        // As on ext4, a file that grows keeps its preallocated space.
        if size > Int(self.sizeBytes) {
            self.sizeBytes = UInt64(size)
        } else {
            self.applyResize(size)
        }
    }

    /// Allocates pages without changing the content, so there is nothing to sync or to lose.
    mutating func preallocate(_ range: Range<Int>) {
        for page in self.pageRange(range) {
            self.grow(to: page)
            if self.pages[page] == nil { self.set(page, Self.zeroPage) }
        }
    }
}

// MARK: - Syncs, power cuts and corruption

extension PagedContent {
    /// Makes all unsynced changes durable.
    mutating func synced() {
        self.syncCount += 1
        for page in self.touchedPages() { self.durablePages[page] = nil }
        self.durableSize = Int(self.sizeBytes)
        self.unsynced = []
        self.unsyncedBytes = 0
    }

    /// Marks the dirty pages clean after a failed sync, whether or not they reached the disk. A
    /// later sync only writes pages that are modified again ("fsyncgate", 2018).
    mutating func syncFailed(_ generator: inout SeededGenerator) {
        for page in self.touchedPages() where generator.chance(0.5) {
            self.durablePages[page] = nil
        }
        self.unsynced = []
        self.unsyncedBytes = 0
    }

    /// Reverts to the durable content plus a random part of the unsynced changes: none, all, a
    /// prefix, or a mix that is torn at sector boundaries.
    mutating func powerCut(_ generator: inout SeededGenerator) {
        let changes = self.unsynced
        self.restoreDurable()
        enum Survival: CaseIterable { case nothing, everything, prefix, mixture }
        switch Survival.allCases[generator.below(Survival.allCases.count)] {
        case .nothing: break
        case .everything: for change in changes { self.reapply(change) }
        case .prefix:
            let count = generator.below(changes.count + 1)
            for change in changes.prefix(count) { self.reapply(change) }
        case .mixture:
            for change in changes { self.applyTorn(change, &generator) }
        }
        self.durableSize = Int(self.sizeBytes)
    }

    private mutating func restoreDurable() {
        for page in self.durablePages.keys.sorted() {
            guard let bytes = self.durablePages[page] else { continue }
            self.grow(to: page)
            self.set(page, bytes)
        }
        self.durablePages = [:]
        self.unsynced = []
        self.unsyncedBytes = 0
        self.applyResize(self.durableSize)
    }

    private mutating func reapply(_ change: Change) {
        switch change {
        case .write(let offset, let bytes): self.applyWrite(bytes[...], at: offset)
        case .punch(let range): self.applyPunch(range)
        case .resize(let size): self.applyResize(size)
        }
    }

    /// Applies a random subset of a write's sectors. Other changes are applied entirely or not at
    /// all.
    private mutating func applyTorn(_ change: Change, _ generator: inout SeededGenerator) {
        guard case .write(let offset, let bytes) = change else {
            if generator.chance(0.5) { self.reapply(change) }
            return
        }
        var start = 0
        while start < bytes.count {
            let sectorEnd = ((offset + start) / Self.sectorBytes + 1) * Self.sectorBytes - offset
            let end = min(bytes.count, sectorEnd)
            if generator.chance(0.5) { self.applyWrite(bytes[start..<end], at: offset + start) }
            start = end
        }
    }

    /// Corrupts a byte in the page cache only.
    mutating func flipInCache(_ mask: UInt8, at offset: UInt64) {
        self.saveDurablePages(self.pageRange(Int(offset)..<Int(offset) + 1))
        let (page, position) = Int(offset).quotientAndRemainder(dividingBy: Self.pageBytes)
        guard var bytes = self.pages[page] else { return }
        bytes[position] ^= mask
        self.set(page, bytes)
    }

    /// Corrupts a byte in both the visible and the durable content.
    mutating func flip(_ mask: UInt8, at offset: UInt64) {
        let (page, position) = Int(offset).quotientAndRemainder(dividingBy: Self.pageBytes)
        self.grow(to: page)
        var bytes = self.pages[page] ?? Self.zeroPage
        bytes[position] ^= mask
        self.set(page, bytes)
        if case .some(.some(var durable)) = self.durablePages[page] {
            durable[position] ^= mask
            self.durablePages[page] = .some(durable)
        }
    }
}

// MARK: - Pages

extension PagedContent {
    private func pageRange(_ range: Range<Int>) -> Range<Int> {
        guard !range.isEmpty else { return 0..<0 }
        return range.lowerBound / Self.pageBytes..<(range.upperBound - 1) / Self.pageBytes + 1
    }

    private mutating func saveDurablePages(_ range: Range<Int>) {
        for page in range where self.durablePages[page] == nil {
            self.durablePages[page] = .some(page < self.pages.count ? self.pages[page] : nil)
        }
    }

    /// Returns the pages changed since the last sync, in ascending order.
    private func touchedPages() -> [Int] {
        var touched: Set<Int> = []
        for change in self.unsynced {
            switch change {
            case .write(let offset, let bytes):
                touched.formUnion(self.pageRange(offset..<offset + bytes.count))
            case .punch(let range): touched.formUnion(self.pageRange(range))
            case .resize(let size):
                touched.formUnion(self.durablePages.keys.filter { $0 >= size / Self.pageBytes })
            }
        }
        return touched.sorted()
    }

    private mutating func grow(to page: Int) {
        while self.pages.count <= page { self.pages.append(nil) }
    }

    private mutating func set(_ page: Int, _ bytes: [UInt8]?) {
        self.allocatedPages += (bytes == nil ? 0 : 1) - (self.pages[page] == nil ? 0 : 1)
        self.pages[page] = bytes
    }

    private mutating func apply(_ bytes: ArraySlice<UInt8>, at offset: Int) {
        var done = 0
        while done < bytes.count {
            let (page, start) = (offset + done).quotientAndRemainder(dividingBy: Self.pageBytes)
            let part = min(bytes.count - done, Self.pageBytes - start)
            self.grow(to: page)
            // Take the page out of the array to avoid a copy on write.
            var content = self.pages[page] ?? Self.zeroPage
            self.set(page, nil)
            let from = bytes.startIndex + done
            content.replaceSubrange(start..<start + part, with: bytes[from..<from + part])
            self.set(page, content)
            done += part
        }
    }

    private mutating func applyWrite(_ bytes: ArraySlice<UInt8>, at offset: Int) {
        self.apply(bytes, at: offset)
        self.sizeBytes = max(self.sizeBytes, UInt64(offset + bytes.count))
    }

    private mutating func applyPunch(_ range: Range<Int>) {
        for page in self.pageRange(range) where page < self.pages.count {
            let start = page * Self.pageBytes
            if range.lowerBound <= start, range.upperBound >= start + Self.pageBytes {
                self.set(page, nil)
            } else if self.pages[page] != nil {
                let part = range.clamped(to: start..<start + Self.pageBytes)
                self.apply([UInt8](repeating: 0, count: part.count)[...], at: part.lowerBound)
            }
        }
    }

    /// As on ext4, space preallocated past the end is freed even if the size doesn't change.
    private mutating func applyResize(_ size: Int) {
        let end = self.pages.count * Self.pageBytes
        if size < end { self.applyPunch(size..<end) }
        self.sizeBytes = UInt64(size)
    }
}

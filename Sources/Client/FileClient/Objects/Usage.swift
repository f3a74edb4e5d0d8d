import Primitives

/// The number and size of the objects in a folder or bucket.
@Memberwise package struct Usage: Equatable, Sendable {
    /// The folder's name with a trailing slash, or the bucket's name.
    package let name: String
    package internal(set) var objects: Int = 0
    package internal(set) var sizeBytes: UInt64 = 0
}

/// Totals a listing by folder. Memory use grows only with the depth, because the objects of a
/// folder are contiguous in a listing.
package struct UsageCount: Sendable {
    private let depth: Int
    private let prefix: String
    /// The root and the folders that contain the last key, outermost first.
    private var open: [Usage]

    /// Creates an empty count.
    ///
    /// - Parameters:
    ///   - name: The name of the grand total.
    ///   - prefix: The prefix of all keys: a folder with its trailing slash, or empty.
    ///   - depth: The number of folder levels to report.
    package init(_ name: String, prefix: String, depth: Int) {
        self.depth = depth
        self.prefix = prefix
        self.open = [Usage(name: name)]
    }

    /// Counts the next object, and returns the folders that are now complete, innermost first.
    package mutating func add(key: String, sizeBytes: UInt64) -> [Usage] {
        let folders = self.folders(of: key)
        var common = 0
        while common < folders.count, common + 1 < self.open.count,
            folders[common].utf8.elementsEqual(self.open[common + 1].name.utf8)
        { common += 1 }
        let complete = self.close(downTo: common + 1)
        self.open += folders[common...].map { Usage(name: $0) }
        self.open[self.open.count - 1].objects += 1
        self.open[self.open.count - 1].sizeBytes &+= sizeBytes
        return complete
    }

    /// Returns the remaining folders, followed by the grand total.
    package mutating func finish() -> [Usage] { self.close(downTo: 0) }

    private mutating func close(downTo count: Int) -> [Usage] {
        var complete: [Usage] = []
        while self.open.count > count, let last = self.open.popLast() {
            complete.append(last)
            if !self.open.isEmpty {
                self.open[self.open.count - 1].objects += last.objects
                self.open[self.open.count - 1].sizeBytes &+= last.sizeBytes
            }
        }
        return complete
    }

    private func folders(of key: String) -> [String] {
        let start = key.utf8.count >= self.prefix.utf8.count ? self.prefix.utf8.count : 0
        let rest = key.utf8.dropFirst(start)
        return rest.indices.filter { rest[$0] == .slash }.prefix(self.depth).map {
            String(Substring(key.utf8[...$0]))
        }
    }
}

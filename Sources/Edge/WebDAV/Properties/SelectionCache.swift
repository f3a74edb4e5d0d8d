import CachePolicy
import Formats
import Synchronization

/// The recent bodies of PROPFIND requests, parsed.
///
/// A client sends the same few bodies again and again, and parsing one takes an eighth of a poll. A
/// selection depends only on the body's bytes, so all users share the entries.
package final class SelectionCache: Sendable {
    /// The mobile apps send about 3 KB.
    private static let maxBodyBytes = 8 << 10
    private static let capacityBytes = 512 << 10

    private let selections = Mutex(
        SieveCache<[UInt8], PropertySelection>(capacityBytes: SelectionCache.capacityBytes))

    package init() {}

    /// Returns what a body selects. It calls `parse` unless the body is known, and rethrows.
    package func selection(
        for body: [UInt8], parse: () async throws -> PropertySelection
    ) async throws -> PropertySelection {
        guard body.count <= Self.maxBodyBytes else { return try await parse() }
        if let known = self.selections.withLock({ $0.value(for: body) }) { return known }
        let selection = try await parse()
        let sizeBytes = body.capacity + Self.sizeBytes(of: selection)
        self.selections.withLock { $0.insert(selection, for: body, sizeBytes: sizeBytes) }
        return selection
    }

    private static func sizeBytes(of selection: PropertySelection) -> Int {
        let overheadBytes = 128
        switch selection {
        case .named(let names), .all(let names):
            return names.reduce(overheadBytes) {
                $0 + overheadBytes + $1.space.utf8.count + $1.local.utf8.count
            }
        case .names: return overheadBytes
        }
    }
}

import Catalog
import Primitives

/// A part of a `SearchCondition` that a drive's search index can test in one scan.
///
/// The index tests a conjunction, so a condition becomes a list of alternatives. Every matching
/// item passes at least one, and the edge still evaluates the condition for each item that passes.
///
/// For example, "modified in 2026, and named `%plan%` or `%draft%`" has two alternatives, each with
/// the dates and one name. "Named `%plan%` or larger than 1 MB" has one, which passes every item.
package struct Preselection: Equatable {
    /// The most alternatives of a condition. Each takes a scan of every drive's index.
    private static let maxAlternatives = 8

    /// A substring of the name, or the empty string.
    package private(set) var namePart = ""
    /// The earliest modification time.
    private(set) var modifiedSince: Timestamp?
    /// The first modification time that is too late.
    private(set) var modifiedBefore: Timestamp?
    /// The families of media types, one of which the item has, or `nil` for any item.
    package private(set) var mediaFamilies: [ItemType]?

    /// Returns the alternatives for items that meet all of some conditions, given those of each. A
    /// condition that would make them too many is left to the edge.
    static func all(of conditions: [[Self]]) -> [Self] {
        conditions.reduce([Self()]) { known, further in
            guard known.count * further.count <= Self.maxAlternatives else { return known }
            return known.flatMap { further.map($0.narrowed) }
        }
    }

    /// Returns the alternatives for items that meet any of some conditions, given those of each.
    /// Those that differ only in their media types become one, so a gallery takes a single scan.
    static func any(of conditions: [[Self]]) -> [Self] {
        var merged: [Self] = []
        for next in conditions.joined() {
            guard let index = merged.firstIndex(where: { $0.ofAnyType == next.ofAnyType }) else {
                merged.append(next)
                continue
            }
            merged[index].mediaFamilies = merged[index].mediaFamilies.flatMap { known in
                next.mediaFamilies.map { known + $0.filter { !known.contains($0) } }
            }
        }
        return merged.count > Self.maxAlternatives || merged.contains(Self()) ? [Self()] : merged
    }

    private var ofAnyType: Self {
        var wider = self
        wider.mediaFamilies = nil
        return wider
    }

    /// Returns a preselection that passes at least the items that pass both.
    private func narrowed(by other: Self) -> Self {
        let hasLongerName = other.namePart.utf8.count > self.namePart.utf8.count
        return Self(
            namePart: hasLongerName ? other.namePart : self.namePart,
            modifiedSince: [self.modifiedSince, other.modifiedSince].compactMap(\.self).max(),
            modifiedBefore: [self.modifiedBefore, other.modifiedBefore].compactMap(\.self).min(),
            mediaFamilies: self.mediaFamilies ?? other.mediaFamilies)
    }
}

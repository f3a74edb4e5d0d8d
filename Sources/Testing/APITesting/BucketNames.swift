import Primitives

/// Finds bucket names by their slots.
package enum BucketNames {
    /// Returns the first `count` names of the form `prefix-N` whose slots are in a range.
    package static func first(
        _ count: Int, _ prefix: String, in slots: Range<Int>
    ) -> [String] {
        var names: [String] = []
        var number = 0
        while names.count < count {
            let name = "\(prefix)-\(number)"
            if slots.contains(Int(Slot(hashing: name.utf8).rawValue)) { names.append(name) }
            number += 1
        }
        return names
    }

    /// Returns names whose slots are in one group of a new cluster.
    package static func inOneGroup(_ count: Int, _ prefix: String) -> [String] {
        Self.first(count, prefix, in: 0..<Slot.count / 256)
    }

    /// Returns one name from each of `count` equal slot ranges, so that every group gets some.
    package static func spread(_ count: Int, _ prefix: String) -> [String] {
        (0..<count).flatMap { range in
            let slots = Slot.count * range / count..<Slot.count * (range + 1) / count
            return Self.first(1, prefix, in: slots)
        }
    }
}

import Primitives

/// Tells whether a device has lost so much that its agent may ask before it sends the deletions.
///
/// It compares each earlier state of the folder with all later ones, so files that pass through one
/// by one never add up. In doubt, an item counts as lost: an overwritten file does, as does a
/// renamed folder, and a renamed file whose content isn't unique.
struct LossHistory {
    /// The documented limit: at least this many items, and more than half of what the folder had.
    /// No run reaches the other limits, of 1,000 items and of ten minutes.
    static let minItems = 10

    private var moments: [(count: Int, survivors: Set<String>)] = []

    mutating func record(_ items: [SyncItem]) {
        // What is moved to an ignored name is lost to the server.
        let items = items.filter { item in
            !item.path.splitBytes(separator: "/").contains { $0 == SyncScenario.ignoredName }
        }
        let copies = Dictionary(items.compactMap(\.edit).map { ($0, 1) }, uniquingKeysWith: +)
        let keys = Set(
            items.map { item in
                item.edit.flatMap { copies[$0] == 1 ? "/\($0)" : nil } ?? item.description
            })
        guard keys != self.moments.last?.survivors else { return }
        for index in self.moments.indices { self.moments[index].survivors.formIntersection(keys) }
        self.moments.append((keys.count, keys))
    }

    /// - Parameter syncsAll: Whether one agent syncs all items, so that their number is its total.
    func justifiesQuestion(syncsAll: Bool) -> Bool {
        self.moments.contains { count, survivors in
            let lost = count - survivors.count
            return lost >= Self.minItems && (2 * lost > count || !syncsAll)
        }
    }
}

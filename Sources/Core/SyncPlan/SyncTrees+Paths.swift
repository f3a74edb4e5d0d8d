extension SyncTrees {
    /// Visits everything below `folder` on `side`, parents first. `visit` may change the entry that
    /// it is given, and returns whether to visit its children.
    public func walk(_ folder: EntryID, on side: Side, _ visit: (SyncEntry) -> Bool) {
        var folders = [folder]
        while let next = folders.popLast() {
            for child in self.children(of: next, on: side) where visit(child) && child.isFolder {
                folders.append(child.id)
            }
        }
    }

    /// Returns an entry's path on `side`, which is empty for the root, or `nil` if it isn't there.
    public func path(of id: EntryID, on side: Side) -> String? {
        var names: [String] = []
        var current = id
        while current != .root {
            guard names.count < Self.maxDepth, let place = self[current]?[side]?.place else {
                return nil
            }
            names.append(place.name)
            current = place.parent
        }
        return names.reversed().joined(separator: "/")
    }

    /// Returns the path of `place`, or `nil` if its folder is not on `side`.
    public func path(to place: Place, on side: Side) -> String? {
        self.path(of: place.parent, on: side).map {
            $0.isEmpty ? place.name : "\($0)/\(place.name)"
        }
    }

    /// Returns whether an entry is an unreadable folder, or is in one, or would be created in one.
    public func isUnreadable(_ id: EntryID) -> Bool {
        !self.unreadable.isEmpty
            && sequence(first: id) { (self[$0]?.local ?? self[$0]?.remote)?.place.parent }
                .prefix(Self.maxDepth).contains(where: self.unreadable.contains)
    }

    /// Returns an entry and the folders above it on one side, ending with the root.
    func ancestry(of id: EntryID, on side: Side) -> [EntryID] {
        Array(sequence(first: id) { self[$0]?[side]?.place.parent }.prefix(Self.maxDepth))
    }
}

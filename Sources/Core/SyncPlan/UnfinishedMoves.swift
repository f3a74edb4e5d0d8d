/// The crossed moves that a state of release 0.3.0 is in the middle of.
///
/// That release followed a crossed move on the disk, and took it back if the item turned out to
/// have new content. Here each one is taken back, and so becomes the user's unsent move.
struct UnfinishedMoves: Equatable {
    /// The folders whose move has been sent, although another user may have taken items out.
    var folders: Set<EntryID> = []
    /// Where the user had the items that may have been moved.
    var origins: [EntryID: Place] = [:]
}

extension Planner {
    /// Returns the plan that takes back one move, or `nil` if none is left.
    func finishMoves() -> Plan? {
        guard self.trees.unfinishedMoves != UnfinishedMoves() else { return nil }
        guard self.context.hasScannedAll else { return Plan() }
        for (id, var origin) in self.trees.unfinishedMoves.origins.sorted(by: { $0.key < $1.key }) {
            let above = self.trees.ancestry(of: origin.parent, on: .local)
            // The top folder has no readers that any other folder lacks.
            if above.last != .root || above.contains(id) { origin.parent = .root }
            guard let entry = self.trees[id], let place = entry.local?.place,
                place.parent != origin.parent, !entry.hasUnsentMove
            else {
                self.trees.unfinishedMoves.origins[id] = nil
                continue
            }
            // After a crash the rename may be unrecorded.
            self.trees.update(id) { $0.synced?.place = place }
            let isFree = self.trees.entry(at: origin, on: .local) == nil
            let target = isFree ? origin : self.aside(entry, of: origin)
            let steps = [Step(id: id, operation: .renameAside(to: target))]
            return Plan(steps: self.context.isHeld(id) ? [] : steps)
        }
        self.trees.unfinishedMoves = UnfinishedMoves()
        return nil
    }
}

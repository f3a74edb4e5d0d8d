import Catalog
import ClusterClient
import IORuntime
import Primitives

/// Shows slot ownership, and moves slots between groups.
extension ClusterOperator {
    /// Returns a line for each range of slots and for each move in progress.
    package func slots() async throws -> [String] {
        let table = try await self.groupTable()
        let runs = table.slots.map { run in
            "\(run.slots.first)-\(run.slots.last)  group \(run.group)"
        }
        let sets = table.voterSets.map { voters in
            let groups = table.groups.filter { $0.voters == voters }
            return "nodes \(voters.map(\.description).joined(separator: ","))  groups "
                + groups.map(\.id.description).joined(separator: ",")
        }
        return runs + table.moves.map(Self.line) + (sets.count > 1 ? sets : [])
    }

    /// Moves slots to a group, and waits until the old groups have deleted their rows.
    ///
    /// - Parameter progress: Called whenever a move changes stage.
    /// - Returns: `false` if `end` is reached first. The move continues.
    /// - Throws: `OperatorError` if the group doesn't exist, some of the slots are already moving,
    ///   or too many moves are in progress.
    package func moveSlots(
        from first: Slot, through last: Slot, to group: GroupID, by end: Instant,
        progress: (String) -> Void
    ) async throws -> Bool {
        let slots = SlotRange(first: first, last: last)
        // A move that waits for a group would hold up splits, backups and removals.
        try await self.refreshTables()
        let runs = self.cluster.groupTable?.slots ?? []
        let sources = runs.filter { $0.slots.first <= last && first <= $0.slots.last }.map(\.group)
        let needed = self.cluster.dataGroups.filter { $0 == group || sources.contains($0) }
        // Only the error matters: this throws unless the target and all sources respond.
        _ = try await self.lookUp(ConfigurationQuery(), inEach: needed)
        let requested: [SlotMove]
        switch try await self.proposeToSystem(MoveSlots(slots: slots, to: group)) {
        case .slotMoves(let moves): requested = moves
        case .noSuchGroup:
            throw OperatorError.notFound("data group \(group) not found; see `holdfast slots show`")
        case .moveInProgress:
            throw OperatorError.busy("some of these slots are already being moved; try again later")
        case .limitReached:
            throw OperatorError.busy("too many slot moves are in progress; try again later")
        }
        var reported: [String] = []
        while true {
            let moves = try await self.groupTable().moves.filter { move in
                requested.contains { $0.id == move.id }
            }
            let lines = moves.map(Self.line)
            for line in lines where !reported.contains(line) { progress(line) }
            reported = lines
            if moves.isEmpty { return true }
            guard await self.awaitNextPoll(before: end) else { return false }
        }
    }

    /// Starts a new restore generation in the drives of all slots.
    ///
    /// - Throws: `OperatorError.busy` if drives may have been missed because slots were moving.
    package func markDrivesRestored() async throws {
        let (table, time) = (try await self.groupTable(), self.environment.wallClock)
        for run in table.slots {
            var next: BucketName?
            repeat {
                let mark = MarkDrivesRestored(in: run.slots, at: time, from: next)
                next = try await self.submit(mark).next
            } while next != nil
        }
        guard try await self.groupTable().hasSameOwners(since: table) else {
            throw OperatorError.busy("slots are being moved; run this again when that has finished")
        }
        // The groups' snapshots may be from different moments.
        try await self.rebuildIndex()
    }

    /// Makes all groups rebuild the global index in the background.
    package func rebuildIndex() async throws {
        try await self.refreshTables()
        try await self.mappingErrors {
            try await self.cluster.index(deadline: self.deadline).rebuild()
        }
    }

    package func groupTable() async throws -> GroupTable {
        try await self.read(GroupTableQuery(), in: .system)
    }

    private static func line(_ move: SlotMove) -> String {
        let stage =
            switch move.stage {
            case .moving: "moving"
            case .dropping: "moved; deleting the old rows"
            }
        return "\(move.slots.first)-\(move.slots.last)  group \(move.from) -> \(move.to), \(stage)"
    }
}

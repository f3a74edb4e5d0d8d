extension SimulatedGroup {
    /// Counts of the events in a run, to detect a simulation that no longer reaches some path.
    package struct Coverage {
        package var leaders = 0
        package var commits = 0
        package var readsAnswered = 0
        package var readsRefused = 0
        package var crashes = 0
        package var replacedSuffixes = 0
        package var loads = 0
        package var snapshots = 0
        package var overloads = 0
        package var transfers = 0
        package var damages = 0
        package var recoveries = 0
        package var changes = 0
        package var leadersInJoint = 0
        package var leadersRemoved = 0

        package static func + (a: Self, b: Self) -> Self {
            Coverage(
                leaders: a.leaders + b.leaders, commits: a.commits + b.commits,
                readsAnswered: a.readsAnswered + b.readsAnswered,
                readsRefused: a.readsRefused + b.readsRefused, crashes: a.crashes + b.crashes,
                replacedSuffixes: a.replacedSuffixes + b.replacedSuffixes,
                loads: a.loads + b.loads, snapshots: a.snapshots + b.snapshots,
                overloads: a.overloads + b.overloads, transfers: a.transfers + b.transfers,
                damages: a.damages + b.damages, recoveries: a.recoveries + b.recoveries,
                changes: a.changes + b.changes,
                leadersInJoint: a.leadersInJoint + b.leadersInJoint,
                leadersRemoved: a.leadersRemoved + b.leadersRemoved)
        }
    }
}

extension SimulatedGroup.Coverage {
    package static let zero = Self()
}

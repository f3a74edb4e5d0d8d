import Primitives

/// Which backups a prune keeps: the newest few, and the last of each of the most recent hours,
/// days, weeks and months in UTC that have one.
///
/// Today's date plays no part, so neither a wrong clock nor a long pause expires the history.
@Memberwise package struct BackupRetention: Sendable {
    package var newest: Int
    package var hourly = 0
    package var daily = 0
    package var weekly = 0
    package var monthly = 0
    /// The time of a backup that needs space first. It counts as if it existed.
    package var upcoming: Timestamp?

    /// Selects from the names of backups, which are in order of their sequence numbers.
    package func kept(of names: [String]) -> Set<String> {
        invariant(self.newest > 0, "a prune keeps the newest backup")
        // The newest existing backup always stays, because the upcoming one may fail.
        var (kept, names) = (Set(names.suffix(1)), names)
        if let upcoming { names.append(BackupRecord.name(0, at: upcoming)) }
        kept.formUnion(names.suffix(self.newest))
        func keep(_ count: Int, per period: (CalendarTime) -> Int) {
            var seen: Set<Int> = []
            for name in names.reversed() where seen.count < count {
                guard let time = BackupRecord.time(of: name) else { continue }
                if seen.insert(period(CalendarTime(time))).inserted { kept.insert(name) }
            }
        }
        keep(self.hourly) { $0.dayNumber * 24 + $0.hour }
        keep(self.daily) { $0.dayNumber }
        keep(self.weekly) { $0.dayNumber - $0.weekday }
        keep(self.monthly) { $0.year * 12 + $0.month }
        return kept
    }
}

import Primitives

/// Decides when to show alerts, so that there are few, and none twice while its cause lasts.
package struct AlertHistory: Sendable {
    /// How long an alert waits for a busy agent, so that one covers a whole burst.
    private static let maxDelay = Duration.seconds(10)
    private static let maxSubjects = 1_000

    /// What the alerts of one kind have covered.
    package struct Shown: Codable, Equatable, Sendable {
        var subjects: [String] = []
        var count = 0
    }

    /// What has been shown, by title. The caller stores it across restarts.
    package private(set) var shown: [String: Shown]
    private var quietUntil: [String: Instant] = [:]
    private var waitingSince: Instant?

    package init(shown: [String: Shown] = [:]) { self.shown = shown }

    /// Returns the alert that is due. It stays due until `didShow`, or until its cause is gone.
    package mutating func next(in status: SyncStatus, at now: Instant) -> SyncAlert? {
        let alerts = SyncAlert.all(in: status)
        // An agent that is busy or has stopped may not have found a cause again yet.
        if status.state == .upToDate || status.state == .incomplete,
            !status.problems.contains(where: { $0.code == "share-stopped" })
        {
            for title in self.shown.keys { self.forget(title, except: alerts) }
        }
        let due = alerts.first { alert in
            self.quietUntil[alert.title] ?? now <= now
                && !Set(alert.subjects).isSubset(of: self.shown[alert.title]?.subjects ?? [])
        }
        self.waitingSince = due == nil ? nil : self.waitingSince ?? now
        let isBusy = status.state == .scanning || status.state == .syncing
        return isBusy && now - (self.waitingSince ?? now) < Self.maxDelay ? nil : due
    }

    package mutating func didShow(_ alert: SyncAlert, at now: Instant) {
        let subjects = (self.shown[alert.title]?.subjects ?? []) + alert.subjects
        self.shown[alert.title] = Shown(
            subjects: subjects.suffix(Self.maxSubjects), count: alert.count)
        self.quietUntil[alert.title] = now + alert.interval
    }

    private mutating func forget(_ title: String, except alerts: [SyncAlert]) {
        let current = alerts.filter { $0.title == title }
        guard let old = self.shown.removeValue(forKey: title), let count = current.first?.count
        else { return }
        // When a long list shrinks, it reveals old subjects.
        let isShrinking = old.count > SyncStatus.maxListed && count < old.count
        self.shown[title] = Shown(
            subjects: current.flatMap(\.subjects).filter {
                isShrinking || old.subjects.contains($0)
            },
            count: min(count, old.count))
    }
}

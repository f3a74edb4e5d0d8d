import FileClient
import IORuntime
import OrderedStorage
import Primitives
import SyncPlan

/// Something in a status that is worth a desktop notification.
package struct SyncAlert: Equatable, Sendable {
    /// The kind of alert. It contains nothing that another user can choose.
    package let title: String
    package let body: String
    /// What the alert is about. It is shown again only for a new subject.
    var subjects = [""]
    /// The number of subjects, of which a status may list only some.
    var count = 1

    /// The minimum time between two alerts of this kind. Space runs out again and again.
    var interval: Duration { .seconds(Self.problemTitles.values.contains(self.title) ? 3_600 : 30) }

    static func all(in status: SyncStatus) -> [SyncAlert] {
        var alerts = status.notices.map {
            Self(
                title: Self.noticeTitles[$0.code] ?? "Files were removed or replaced",
                body: $0.text,
                subjects: [$0.id ?? "\($0.code) \($0.path)"])
        }
        if case .stopped(let error) = status.state, let title = Self.title(of: error) {
            alerts.append(Self(title: title, body: "\(error)"))
        }
        for question in status.questions {
            alerts.append(
                Self(
                    title: Self.title(of: question.kind), body: question.text,
                    subjects: [question.id]))
        }
        if let newest = status.conflicts.last {
            let more = status.conflictCount > 1 ? " and \(status.conflictCount - 1) more" : ""
            // Unlike its path, a copy's name stays the same when its folder moves.
            let names = status.conflicts.compactMap { $0.splitBytes(separator: "/").last }
            alerts.append(
                Self(
                    title: "Conflicting edits", body: "both were kept; see \(newest)\(more)",
                    subjects: names.map(String.init), count: status.conflictCount))
        }
        for problem in status.problems {
            guard let title = Self.problemTitles[problem.code] else { continue }
            // A share can stay listed indefinitely, and must not silence the next one.
            let subject = problem.code == ItemError.endedShare.code ? problem.path : ""
            alerts.append(Self(title: title, body: problem.text, subjects: [subject]))
        }
        return alerts
    }

    private static let problemTitles = [
        "quota-exceeded": "The drive is full", "trash-full": "The drive is full",
        ItemError.diskFull.code: "The disk is full",
        ItemError.endedShare.code: "A shared folder is no longer synced",
    ]

    private static let noticeTitles = [
        ItemError.hiddenChange(isCorrupt: true).code: "A file may be corrupted",
        ItemError.hiddenChange(isCorrupt: false).code: "A file has changed without a trace",
    ]

    private static func title(of kind: Question.Kind) -> String {
        switch kind {
        case .deletions: "Deletions need your confirmation"
        case .move, .replace: "A move needs your confirmation"
        case .upload, .ignore: "Some of your files aren't synced"
        case .trash: "The local trash is full"
        }
    }

    /// Returns `nil` for an error that usually ends by itself, such as a lost connection.
    private static func title(of error: SyncError) -> String? {
        switch error {
        case .remote(.sessionExpired): "Sign in to keep syncing"
        case .file(.full), .state(.full): Self.problemTitles[ItemError.diskFull.code]
        case .syncedElsewhere, .otherUser, .remoteFolderMissing, .revoked, .unsupportedState:
            "Syncing has stopped"
        case .notMounted, .shareMissing, .outdatedState, .remote, .file, .state: nil
        }
    }
}

import Primitives
import SimulatedRuntime
import SyncAgent
import SyncPlan

/// How a user deals with the agent's questions. They read one, check that it was worth asking, and
/// give any of its answers, perhaps much later. By then the agent may have found more.
final class UserAnswers {
    private struct Reading {
        let question: SyncStatus.Question
        /// What the question's items were on the server when the user read it.
        let shown: [DriveObserver.Entry]
        let due: Instant
        let restores: Bool
    }

    /// How long a question may stay in the status after its answer, before the user answers again.
    private static let repeatDelay = Duration.seconds(1)

    private let user: DeviceUser
    private let drive: DriveObserver
    private let simulator: Simulator
    private var unanswered: [Reading] = []
    private var answered: [String: Instant] = [:]
    /// The IDs of the questions of each kind, in the order in which the user first saw them.
    private var seen: [Question.Kind: [String]] = [:]

    init(_ user: DeviceUser, _ drive: DriveObserver, in simulator: Simulator) {
        self.user = user
        self.drive = drive
        self.simulator = simulator
    }

    /// Reads the questions that the user doesn't have in mind already.
    func read(_ status: SyncStatus) {
        for question in status.questions
        where !self.unanswered.contains(where: { $0.question.id == question.id }) {
            if let time = self.answered[question.id], self.simulator.now - time < Self.repeatDelay {
                continue
            }
            let ids = self.seen[question.kind] ?? []
            let index = ids.firstIndex(of: question.id) ?? ids.count
            if index == ids.count {
                self.seen[question.kind] = ids + [question.id]
                self.user.note("is asked about \(Self.text(question))")
                self.checkNeed(of: question)
            }
            // An answer that a crash has lost is given again, and is the same.
            var random = self.user.model.script.generator(
                "\(self.user.machine.name)-\(question.kind)-\(index)")
            let delay = Duration.seconds(random.pick([0, 0, 0, 2, 8, 30]) ?? 0)
            self.unanswered.append(
                Reading(
                    question: question, shown: self.entries(of: question),
                    due: self.simulator.now + delay,
                    restores: question.canBeRestored && random.chance(0.5)))
        }
    }

    /// Gives the answers that are due, or all.
    func answer(_ agent: SyncAgent, all: Bool) {
        let now = self.simulator.now
        let due = self.unanswered.filter { all || $0.due <= now }
        self.unanswered.removeAll { all || $0.due <= now }
        for reading in due {
            let verb = reading.restores ? "restore" : "confirm"
            self.user.note("answers '\(verb)' to \(Self.text(reading.question))")
            self.answered[reading.question.id] = now
            self.excuse(reading)
            agent.answer(reading.question.id, reading.restores ? .restore : .confirm)
        }
    }

    private func entries(of question: SyncStatus.Question) -> [DriveObserver.Entry] {
        guard let checker = self.user.checker else { return [] }
        return question.items.flatMap { path in
            let entries = self.drive.entries(shownAs: [path])
            // The server may have the item under the name that it had before an unsent rename.
            return entries.isEmpty
                ? self.drive.entries(shownAs: checker.allPaths(of: path)) : entries
        }
    }

    private func excuse(_ reading: Reading) {
        guard let checker = self.user.checker else { return }
        // An upload may have changed the content of a shown item since.
        let numbers = Set(reading.shown.map(\.number))
        let shown = reading.shown + self.drive.entries.filter { numbers.contains($0.number) }
        switch (reading.question.kind, reading.restores) {
        case (.deletions, let restores):
            if restores { checker.expect(shown) } else { checker.confirmDeletion(of: shown) }
            checker.resetDeletions()
        case (.move, true), (.replace, true): checker.expectReturn(of: reading.question.path)
        case (.move, false): checker.confirmMove(of: shown)
        case (.replace, false), (.upload, _), (.ignore, _), (.trash, _): break
        }
    }

    private func checkNeed(of question: SyncStatus.Question) {
        let (scenario, name) = (self.user.scenario, self.user.machine.name)
        switch question.kind {
        case .deletions:
            // A copy of a folder asks about any file that it lacks.
            guard !scenario.hasClone, !self.user.hasLostMany() else { return }
            self.user.model.fail(
                .needlessQuestion, "\(name) has lost little, but asks about \(Self.text(question))")
        case .move, .replace:
            // No other scenario has a grant or a link below the top of a synced tree.
            if scenario.hasViewer, self.user.checker?.mayHaveGainedReaders(question.path) == true {
                return
            }
            self.user.model.fail(
                .needlessQuestion, "\(name) asks about \(question.path), which gains no readers")
        case .upload, .ignore, .trash: break
        }
    }

    private static func text(_ question: SyncStatus.Question) -> String {
        let more = question.items.count > 5 ? " and \(question.items.count - 5) more" : ""
        return "\(question.kind)\(question.path.isEmpty ? "" : " of \(question.path)") "
            + "(\(question.items.prefix(5).joined(separator: ", "))\(more))"
    }
}

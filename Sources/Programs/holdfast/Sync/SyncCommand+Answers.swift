import FileClient
import Primitives
import Settings
import SyncAgent
import SyncPlan

extension SyncCommand {
    private typealias Asked = (folder: SyncedFolder, question: SyncStatus.Question)

    func confirm() async throws {
        guard self.options.flag("upload") else { return try await self.answer(.confirm) }
        guard let operand = self.operands.first else {
            throw CommandError.usage("sync confirm requires a path")
        }
        let folder = try await self.selectedFolder()
        try await self.pass(
            .upload(folder.relativePath(await self.registry.resolve(operand))), folder)
    }

    func dismiss() async throws { try await self.pass(.dismiss, self.selectedFolder()) }

    /// Answers the one question that the operand names, by its ID or by its folder.
    func answer(_ answer: Question.Answer) async throws {
        let verb = answer == .confirm ? "confirm" : "restore"
        var all: [Asked] = []
        for folder in try await self.registry.folders() {
            all += try await (self.report(of: folder).questions ?? []).map { (folder, $0) }
        }
        var named = all.filter { $0.question.id == self.operands.first }
        if answer == .restore, named.first?.question.canBeRestored == false {
            throw CommandError.usage(
                "restore is no answer to that question; see holdfast sync status")
        }
        if named.isEmpty { named = try await self.questions(among: all) }
        if answer == .restore { named.removeAll { !$0.question.canBeRestored } }
        guard let (folder, question) = named.first, named.count == 1 else {
            let selected = try await self.selectedFolders().map(\.path)
            let open = all.filter { selected.contains($0.folder.path) }
            for asked in open { ErrorLine.note(TransferText.printable(asked.question.text)) }
            guard open.isEmpty else {
                throw CommandError.usage("name the ID of the question to \(verb)")
            }
            ErrorLine.note("there is nothing to \(verb)")
            return try await self.pass(.verify, self.selectedFolder())
        }
        try await self.pass(.answer(id: question.id, answer), folder)
    }

    /// Returns the questions of the synced folder or share that the operand names. One whose answer
    /// shows somebody anything needs its ID, since it may have replaced the one that the user saw.
    private func questions(among all: [Asked]) async throws -> [Asked] {
        guard let operand = self.operands.first else {
            return all.filter { !$0.question.discloses }
        }
        let path = await self.registry.resolve(operand)
        let isID = operand.utf8.count == 8 && Hex.decode(operand) != nil
        guard !isID, try await self.registry.folders().contains(where: { $0.contains(path) }) else {
            throw CommandError.usage(
                "\(TransferText.printable(operand)) is neither an open question nor a synced path; "
                    + "see holdfast sync status")
        }
        return all.filter { folder, question in
            guard folder.contains(path) else { return false }
            let inner = folder.relativePath(path)
            return !question.discloses && (inner.isEmpty || inner == question.path)
        }
    }
}

import IORuntime
import Primitives
import SyncPlan

/// Keeps the local trash within its share of the disk, by dropping content that the server has:
/// first the oldest in the trash, and then that of the files that don't fit.
final class TrashLimit {
    /// The trash takes at most one part in this many of the space that would be free without it.
    private static let diskShare: UInt64 = 10
    private static let maxFiles = 100_000
    private static let maxQuestions = 256

    /// Asks whether a remote item still has a content, in any version.
    struct Question: Hashable, Sendable {
        enum Subject: Hashable { case trashed(String), waiting(EntryID) }

        let subject: Subject
        let number: UInt64
        let hash: [UInt8]
    }

    /// The held files that the user has allowed to exceed the limit.
    var waived: Set<EntryID> = []
    private let trash: LocalTrash
    private let maxBytes: UInt64
    private var limitBytes: UInt64 = 0
    private var waiting: [EntryID: (question: Question, bytes: UInt64)] = [:]
    private var answers: [Question: Bool] = [:]

    init(_ trash: LocalTrash, maxBytes: UInt64) { (self.trash, self.maxBytes) = (trash, maxBytes) }

    func measure(freeBytes: UInt64) {
        let share = freeBytes / Self.diskShare + self.trash.usedBytes / Self.diskShare
        self.limitBytes = min(self.maxBytes, share)
    }

    /// Forgets the server's confirmations, which mustn't get old, and optionally its denials.
    func forgetAnswers(keepsDenials: Bool) {
        self.answers = self.answers.filter { keepsDenials && !$0.value }
    }

    /// Returns `true` if a file goes to the trash, and `false` if it may be discarded.
    ///
    /// - Throws: `.awaitsTrash` until the server has answered, and then `.localTrashFull`.
    @discardableResult
    func admit(_ entry: SyncEntry) throws(ItemError) -> Bool {
        let content = entry.local?.content
        let bytes = (content?.sizeBytes ?? 0) + LocalTrash.overheadBytes
        if self.fits(self.trash.usedBytes + bytes, self.trash.items.count + 1) { return true }
        let question = Question(
            subject: .waiting(entry.id), number: entry.remoteStamp?.number ?? 0,
            hash: content?.hash ?? [])
        guard let isOnServer = self.answers[question] else {
            self.waiting[entry.id] = (question, bytes)
            throw .awaitsTrash
        }
        guard isOnServer || self.waived.contains(entry.id) else { throw .localTrashFull }
        return !isOnServer
    }

    /// Returns what to ask the server next, and the waiting entries to try again afterwards.
    ///
    /// The oldest files in the trash are asked about first, since `answered` removes those that the
    /// server has, which frees space. Only if there is no such question are the waiting files
    /// themselves asked about, so that `admit` may let them bypass the trash.
    func nextQuestions() -> (questions: [Question], entries: [EntryID]) {
        let entries = Array(self.waiting.keys.sorted().prefix(Self.maxQuestions))
        let files = entries.compactMap { self.waiting.removeValue(forKey: $0) }
        // Nothing is dropped for a file that could never fit.
        let wanted = files.map(\.bytes).filter { $0 <= self.limitBytes }
        var bytes = wanted.reduce(self.trash.usedBytes, +)
        var count = self.trash.items.count + wanted.count
        var questions: [Question] = []
        for item in self.fits(bytes, count) ? [] : self.trash.oldestFirst {
            guard !self.fits(bytes, count), questions.count < Self.maxQuestions else { break }
            guard let number = item.record.number.flatMap({ UInt64($0) }),
                let hash = item.record.hash.flatMap({ Hex.decode($0) })
            else { continue }
            let question = Question(subject: .trashed(item.id), number: number, hash: hash)
            guard self.answers[question] == nil else { continue }
            questions.append(question)
            (bytes, count) = (bytes - item.sizeBytes - LocalTrash.overheadBytes, count - 1)
        }
        return (questions.isEmpty ? files.map(\.question) : questions, entries)
    }

    func answered(_ question: Question, isOnServer: Bool) throws(FileError) {
        if isOnServer, case .trashed(let id) = question.subject { return try self.trash.remove(id) }
        self.answers[question] = isOnServer
    }

    private func fits(_ bytes: UInt64, _ count: Int) -> Bool {
        bytes <= self.limitBytes && count <= Self.maxFiles
    }
}

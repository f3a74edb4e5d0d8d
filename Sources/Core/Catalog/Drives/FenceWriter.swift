import OrderedStorage
import Primitives
import Wire

/// Identifies a client and the fence after which it sent a request (Kleppmann, "How to do
/// distributed locking", 2016).
@Wire public struct FencingToken: WireMessage, Equatable {
    /// A random number that the client keeps across restarts.
    public let writer: UInt64
    /// The log position of the client's latest `FenceWriter`.
    public let epoch: UInt64
}

/// Makes a drive refuse the requests that a client has sent so far, if they are still on their way.
/// Afterwards the client can learn from the change feed which of them were applied.
@Wire public struct FenceWriter: DriveCommand {
    public static let rules = CommandRules(tag: 190, scope: .dataGroups, proposer: .edge)

    @Label("_") public let writer: UInt64
    /// Any item that the subject may view.
    @Label("at") public let path: ItemPath
    @Label("in") public let drive: BucketName
    @Label("by") @Convertible public let subject: Subject

    @Wire public enum Outcome: CommandOutcome {
        /// Carries the epoch for the client's next requests.
        @Tag(190) case writerFenced(epoch: UInt64)
        @Tag(191) case noSuchItem
    }

    public func outcome(refusedFor reason: DriveRefusal) -> Outcome { .noSuchItem }

    public func apply(to tree: DriveTree) throws -> Outcome {
        let entry = tree.entry
        try tree.view.require(.viewer, of: self.subject, on: tree.view.find(self.path).items)
        let key = Tables.fences[self.drive, self.subject.user]
        let others = try entry.view.get(key)?.tokens ?? []
        let token = FencingToken(writer: self.writer, epoch: entry.version.position)
        let fences = Fences(
            tokens: (others.filter { $0.writer != self.writer } + [token]).suffix(Fences.maxTokens),
            expires: entry.now + Fences.lifetime)
        try entry.set(key, to: fences)
        return .writerFenced(epoch: token.epoch)
    }
}

/// The latest fences of one user's clients in one drive, oldest first.
@Wire struct Fences: WireMessage, Equatable {
    static let maxTokens = 64
    /// Far longer than a request can be delayed.
    static let lifetime: Duration = .seconds(3_600)

    @Limit(Self.maxTokens) let tokens: [FencingToken]
    let expires: Timestamp
}

extension FenceWriter {
    /// Rolls the running command back if its client has been fenced since sending it.
    static func check(_ tree: DriveTree) throws(StoreError) {
        guard let subject = tree.subject, let token = subject.fencingToken else { return }
        let fences = try tree.entry.view.get(Tables.fences[tree.name, subject.user])
        let latest = fences?.tokens.first { $0.writer == token.writer }
        if let latest, token.epoch < latest.epoch { throw tree.abort(.fenced) }
    }
}

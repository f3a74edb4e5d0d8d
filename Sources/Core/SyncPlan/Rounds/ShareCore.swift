import Primitives

/// Where a share's folder was last seen.
@Memberwise public struct ShareRecord: Codable, Equatable, Sendable {
    /// The shared folder's ID on the server, which is also the content of its marker.
    public let id: String
    public var name: String
    /// The folder's inode and birth time, or `nil` if the file system has no birth times.
    public var identity: String?
    /// Whether the user has removed the folder, which is then not created again.
    public var isRemoved = false
    /// Whether other folders had the same marker.
    public var hasCopies = false
}

/// What is at the top of the synced folder.
@Memberwise public struct ShareSurvey: Sendable {
    public var records: [ShareRecord] = []
    /// The shares whose folders have their marker.
    public var marked: Set<String> = []
    /// The folders that belong to a share, but can't be synced with it.
    public var strays: [String] = []
}

/// Decides which shares have a folder and an agent. Like `SyncCore`, it performs no I/O.
///
/// A review begins with `listed`, and ends with `report` or with an error of the shell.
///
/// Each folder that is shared with the user is synced by its own *agent*, and is recognized by a
/// *marker* file that contains the share's ID. The *shell* is the caller, which performs each
/// `Effect` and passes its answer back as an `Input`.
public struct ShareCore: Sendable {
    /// What the server and the agents say about the user's shares.
    @Memberwise public struct Listing: Sendable {
        /// The names of the shares by ID.
        public var names: [String: String] = [:]
        /// The IDs of those that are excluded, or are in the synced drive itself.
        public var unwanted: Set<String> = []
        public var revoked: [String] = []
        /// The shares whose agents have seen a revocation, and have cleared their folders.
        public var cleared: [ShareRecord] = []
    }

    /// What a shared item is. One in its owner's trash is `missing`.
    public enum Kind: Sendable { case folder, file, missing }

    public enum Input: Sendable {
        case listed(Listing)
        case retired(ShareRecord)
        /// `excluded` has the names of the folders that selective sync excludes.
        case surveyed(ShareSurvey, excluded: Set<String>)
        case lookedUp(id: String, Kind)
        case failed(id: String, message: String)
    }

    /// What the shell must do, in order.
    public enum Effect: Equatable, Sendable {
        /// Stops these agents but keeps their status, and lets all others run.
        case suspendAgents([ShareRecord])
        /// Removes the folder of a revoked share. The answer is `retired`.
        case retire(ShareRecord)
        /// Matches the folders with the shares, given by ID. The answer is `surveyed`.
        case survey(names: [String: String])
        /// The answer is `lookedUp` or `failed`.
        case lookUp(id: String)
        /// Creates a share's folder. The answer is `surveyed` or `failed`.
        case create(id: String, name: String, names: [String: String])
        case setAgents([ShareRecord])
        /// Tells the main agent which folders to leave alone.
        case publish([ShareRecord])
        case report(problems: [Note], notices: [Note])
    }

    /// What the user should know about a share.
    public struct Note: Equatable, Sendable {
        public let name: String
        public let reason: ItemError
    }

    /// Each share takes a store, a connection, and one of the user's 128 inotify instances.
    private static let maxShares = 64

    /// The shared items that are files.
    private var files: Set<String> = []
    /// The shares that were revoked while the agent ran.
    private var revoked: [ShareRecord] = []

    // The current review.
    private var listing = Listing()
    private var wanted: [String: String] = [:]
    /// The wanted shares that are yet to be checked for a folder, with the next one at the end.
    private var unchecked: [(key: String, value: String)] = []
    private var survey = ShareSurvey()
    private var excluded: Set<String> = []
    private var problems: [Note] = []

    public init() {}

    /// Takes one input, and appends what must be done about it.
    public mutating func step(_ input: Input, into effects: inout [Effect]) {
        switch input {
        case .listed(let listing):
            self.listing = listing
            self.wanted = listing.names.filter { !listing.unwanted.contains($0.key) }
            self.unchecked = self.wanted.sorted(by: >)
            self.problems = []
            // The agents end first, since each retry would open a state in the folder again.
            let ended = listing.cleared.filter { self.wanted[$0.id] == nil }
            effects.append(.suspendAgents(ended))
            effects += ended.map(Effect.retire)
            return effects.append(.survey(names: self.wanted))
        case .retired(let record):
            self.revoked = self.revoked.filter { $0.id != record.id }.suffix(Self.maxShares)
            return self.revoked.append(record)
        case .surveyed(let survey, let excluded):
            self.survey = survey
            self.excluded = excluded
        case .lookedUp(let id, let kind):
            if kind == .folder, let name = self.wanted[id] {
                return effects.append(.create(id: id, name: name, names: self.wanted))
            }
            if kind == .file { self.files.insert(id) }
        case .failed(let id, let message):
            let error = ItemError(code: "share-stopped", message: message)
            self.problems.append(Note(name: self.wanted[id] ?? id, reason: error))
        }
        effects += self.nextNewShare().map { [.lookUp(id: $0)] } ?? self.conclusion()
    }

    /// Returns the ID of the next share that may get a folder.
    private mutating func nextNewShare() -> String? {
        while let (id, name) = self.unchecked.popLast() {
            if self.survey.records.contains(where: { $0.id == id }) { continue }
            guard self.survey.marked.count < Self.maxShares else {
                let message =
                    "at most \(Self.maxShares) shares are synced; delete the folder of one"
                let error = ItemError(code: "too-many-shares", message: message)
                self.problems.append(Note(name: name, reason: error))
                return nil
            }
            if SyncRules.isValid(name: name), !self.files.contains(id) { return id }
        }
        return nil
    }

    private func conclusion() -> [Effect] {
        let records = self.survey.records
        var problems =
            self.problems + self.survey.strays.map { Note(name: $0, reason: .strayShare) }
        var synced: [ShareRecord] = []
        for record in records where self.survey.marked.contains(record.id) {
            // A revoked share needs an agent too, which moves its files to the trash.
            let hasWork = self.wanted[record.id] != nil || self.listing.revoked.contains(record.id)
            if hasWork, !self.excluded.contains(record.name) {
                synced.append(record)
            } else {
                let isListed = self.listing.names[record.id] != nil
                problems.append(
                    Note(name: record.name, reason: isListed ? .excludedShare : .endedShare))
            }
        }
        var notices = records.filter(\.isRemoved).map { Note(name: $0.name, reason: .removedShare) }
        for record in self.revoked where self.wanted[record.id] == nil {
            notices.append(Note(name: record.name, reason: .revokedShare))
        }
        return [
            .setAgents(synced), .publish(records), .report(problems: problems, notices: notices),
        ]
    }
}

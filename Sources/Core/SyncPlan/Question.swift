import Primitives
import Wire

/// Something that only the user can decide, with the items that it is about.
///
/// An answer names a question's ID, and covers only that question's items. The ID is derived from
/// them, so a question never grows: further items make another one.
@Wire public struct Question: WireMessage, Equatable {
    /// Raw values are stored, and never change.
    public enum Kind: UInt8, WireMessage {
        /// Send these deletions, although they are many?
        case deletions = 1
        /// Move the subject, although more users can then read these items, which the disk lacks?
        case move = 2
        /// Move the subject, although these files then lose their shares and links?
        case replace = 3
        /// Upload these paths, which were ignored?
        case upload = 4
        /// Accept that these paths are now ignored?
        case ignore = 5
        /// Move these files to the local trash, although it is full?
        case trash = 6
    }

    public enum Answer: Codable, Sendable {
        case confirm
        /// Undoes the deletions or the move on the disk.
        case restore
    }

    private static let idDigits = 8

    @Limit(Self.idDigits) public private(set) var id = ""
    public let kind: Kind
    /// The item that the user has moved, or else the root.
    public private(set) var subject: EntryID = .root
    /// The folder that the user has moved it to.
    private(set) var destination: EntryID = .root
    @Limit(Int.max) public internal(set) var items: [EntryID] = []
    /// The items that have no entry.
    @Limit(Int.max, Int.max) public private(set) var paths: [String] = []
    /// Whether `restore` is an answer. Taking back a move that loses readers would show them what
    /// the user has written since.
    public private(set) var canBeRestored = false
    /// Whether the user has confirmed a move, which may take a while to be sent.
    var isConfirmed = false

    /// - Parameter mover: The entry whose move the question is about.
    init(
        _ kind: Kind, about mover: SyncEntry? = nil, _ items: [EntryID], paths: [String] = [],
        in trees: SyncTrees
    ) {
        self.kind = kind
        self.subject = mover?.id ?? .root
        self.destination = mover?.local?.place.parent ?? .root
        (self.items, self.paths) = (items.sorted(), paths.sorted())
        self.canBeRestored =
            kind == .deletions || (kind == .move && mover.flatMap(trees.readerChange) == .adds)
        // The writer number tells apart the questions of two folders.
        let hash = StableHash.mix(StableHash.of(self.encoded) ^ trees.position.writer)
        self.id = Hex.encode(withUnsafeBytes(of: hash) { Array($0.prefix(Self.idDigits / 2)) })
    }
}

/// A file whose content has changed although its size and modification time haven't.
@Wire public struct HiddenChange: WireMessage, Equatable {
    @Limit(Int.max) public let path: String
    /// Whether a verification has found it. Otherwise it was sent as an edit.
    public let isCorrupt: Bool
}

/// What is stored for the user's attention.
@Wire public struct Agenda: WireMessage, Equatable {
    static let maxHiddenChanges = 100

    @Limit(Int.max) var questions: [Question] = []
    /// The latest ones, until the user dismisses them.
    @Limit(Int.max) public internal(set) var hiddenChanges: [HiddenChange] = []
    /// The server's time of the last change that the trees had when they were dropped. A file on
    /// the server that is no newer is one that this device had synced, or a later version of it.
    var syncedUntil: Timestamp?

    /// The questions that have no answer yet.
    public var openQuestions: [Question] { self.questions.filter { !$0.isConfirmed } }
}

extension SyncTrees {
    /// Replaces the open questions. A confirmed one stays until its move is sent or changed.
    @_spi(Testing) public func ask(_ questions: [Question]) {
        let confirmed = self.agenda.questions.filter { $0.isConfirmed && self.isPending($0) }
        self.agenda.questions = confirmed + questions
    }

    @_spi(Testing) public func answerMove(_ question: Question, _ answer: Question.Answer) {
        guard let index = self.agenda.questions.firstIndex(of: question), self.isPending(question)
        else { return }
        guard answer == .restore else { return self.agenda.questions[index].isConfirmed = true }
        guard question.canBeRestored else { return }
        // Calling the local place synced makes the remote one look like a move back.
        self.update(question.subject) { entry in
            if let place = entry.local?.place { entry.synced?.place = place }
            // No move was under way when the question was asked. A refused one to another folder
            // would now look as if it had arrived, and the user had taken the item from there to
            // here. `separateCrossedMoves` would then let this place stand.
            entry.sent.removeAll { $0.place != nil && $0.content == nil }
        }
        self.readers.restoredMoves[question.subject] = self[question.subject]?.remote?.place.parent
    }

    /// Returns whether the move that a question is about is still the user's unsent one.
    func isPending(_ question: Question) -> Bool {
        guard let mover = self[question.subject] else { return false }
        return mover.hasUnsentMove && mover.local?.place.parent == question.destination
    }
}

/// In JSON, a kind is its name.
extension Question.Kind: Codable, CaseIterable {
    public init(from decoder: any Decoder) throws {
        let name = try String(from: decoder)
        guard let kind = Self.allCases.first(where: { "\($0)" == name }) else {
            throw DecodingError.dataCorrupted(.init(codingPath: [], debugDescription: name))
        }
        self = kind
    }

    public func encode(to encoder: any Encoder) throws { try "\(self)".encode(to: encoder) }
}

import OrderedStorage
import Primitives
import Wire

/// A user or team as the directory lists them: once under each of their words.
///
/// A key has all the words, rotated so that each comes first once. Anna Müller, whose username is
/// `amu`, has the keys `anna muller amu`, `muller amu anna` and `amu anna muller`, each followed by
/// her username. So a scan can compare the other words without reading her row. And in a cluster
/// with 10,000 Annas, "anna mül" is still one short range of keys.
public struct DirectoryEntry: Sendable {
    public enum Kind: UInt8, WireMessage {
        case user = 1
        case disabledUser = 2
        case team = 3
    }

    public let name: UserName
    public let kind: Kind
    private let words: [[UInt8]]

    /// These bound a user's entries at 18, and a key at 650 bytes.
    static let maxWordsPerText = 6
    static let maxWordBytes = 32
    static let space = UInt8(ascii: " ")

    public init(_ user: User) {
        let texts = [user.displayName, user.name.text, user.confirmedEmail?.text ?? ""]
        self.init(user.name, user.isDisabled ? .disabledUser : .user, texts)
    }

    public init(_ team: Team) { self.init(team.name, .team, [team.displayName, team.name.text]) }

    private init(_ name: UserName, _ kind: Kind, _ texts: [String]) {
        var known: Set<[UInt8]> = []
        (self.name, self.kind) = (name, kind)
        self.words = texts.flatMap(Self.words).filter { known.insert($0).inserted }
    }

    fileprivate init?(key: ArraySlice<UInt8>) {
        let parts = key.split(separator: 0)
        guard parts.count == 2, let kind = parts[1].first.flatMap(Kind.init),
            let name = UserName(String(repairing: parts[1].dropFirst()))
        else { return nil }
        (self.name, self.kind) = (name, kind)
        self.words = parts[0].split(separator: Self.space).map(Array.init)
    }

    /// Folds a text, and returns its first words. They end at spaces and ASCII punctuation.
    public static func words(of text: String) -> [[UInt8]] {
        FoldedName.withoutAccents(text.prefix(bytes: CatalogLimits.userLabelBytes)).split {
            $0 < 0x80 && !(0x30...0x39).contains($0) && !(0x61...0x7a).contains($0)
        }.prefix(Self.maxWordsPerText).map { Array($0.prefix(Self.maxWordBytes)) }
    }

    /// Returns whether each of the typed words begins one of the entry's.
    public func matches(_ typed: [[UInt8]]) -> Bool {
        typed.allSatisfy { start in self.words.contains { $0.starts(with: start) } }
    }

    var globalEntries: [GlobalEntry] {
        self.words.indices.map { first in
            let words = (self.words[first...] + self.words[..<first]).joined(separator: [Self.space]
            )
            let key: [UInt8] = Array(words) + [0, self.kind.rawValue] + Array(self.name.text.utf8)
            return GlobalEntry(key, in: IndexList(.directory))
        }
    }
}

/// Returns the users and teams that match what someone has typed. The result is absent while the
/// index is incomplete.
@Wire public struct DirectoryQuery: Query {
    public static let rules = QueryRules(tag: 59, mayAnswerFromMemory: false)

    @Label("_") @Limit(CatalogLimits.userLabelBytes) public let text: String
    @Limit(3) public let kinds: [DirectoryEntry.Kind]
    @Limit(1...CatalogLimits.usersPage) public let limit: Int

    @Wire public struct Matches: WireMessage, Equatable {
        @Limit(CatalogLimits.usersPage) public var users: [UserName] = []
        @Limit(CatalogLimits.usersPage) public var teams: [UserName] = []
        /// Whether there may be more, because the limit was reached or the scan gave up.
        public var isTruncated = false
    }

    /// How many keys a query may read beyond its limit, for words that aren't neighbors.
    private static let maxSkippedKeys = 250

    public var slot: Slot? { IndexList(.directory).slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<Matches> {
        guard try view.indexBuild()?.stage == .complete else { return .absent }
        let (words, rows) = (DirectoryEntry.words(of: self.text), IndexList(.directory).rows)
        // First as a phrase. Then by the longest word, which probably has the fewest keys.
        var starts = [Array(words.joined(separator: [DirectoryEntry.space]))]
        if words.count > 1, let longest = words.max(by: { $0.count < $1.count }) {
            starts.append(longest)
        }
        var (matches, known) = (Matches(), Set<UserName>())
        var keysLeft = self.limit + Self.maxSkippedKeys
        for start in starts {
            let cursor = view.scan(rows.narrowed { $0.writeRaw(start) })
            while let row = try cursor.next() {
                keysLeft -= 1
                guard keysLeft >= 0 else { return .found(matches.with(\.isTruncated, true)) }
                guard let found = DirectoryEntry(key: row.key.bytes[rows.prefix.count...]),
                    self.kinds.contains(found.kind), found.matches(words),
                    known.insert(found.name).inserted
                else { continue }
                guard known.count <= self.limit else {
                    return .found(matches.with(\.isTruncated, true))
                }
                if found.kind == .team {
                    matches.teams.append(found.name)
                } else {
                    matches.users.append(found.name)
                }
            }
        }
        return .found(matches)
    }
}

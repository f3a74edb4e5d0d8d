import Primitives
import SimulatedRuntime

/// A file, link or folder in one copy of the synced folder.
struct SyncItem: Equatable, CustomStringConvertible {
    enum Kind { case file, executable, link, folder }

    /// Like a drive, `String` takes all Unicode spellings of a name as equal.
    let path: String
    let kind: Kind
    /// The edit that wrote the content, or `nil` for a folder or content that nobody wrote.
    let edit: Int?

    var description: String {
        "\(self.path) (\(self.kind)\(self.edit.map { ", edit \($0)" } ?? ""))"
    }

    var isShared: Bool { Self.isShared(self.path) }

    /// Returns whether a path is in the share, whose name keeps its beginning when it is renamed.
    static func isShared(_ path: String) -> Bool { path.hasBytePrefix(SyncWorkload.sharedFolder) }

    static func name(of path: String) -> String {
        path.splitBytes(separator: "/").last.map { String($0) } ?? ""
    }

    static func isConflictCopy(_ path: String) -> Bool {
        Self.name(of: path).contains(" (conflict, ")
    }

    /// Describes how two listings differ.
    static func difference(_ found: [SyncItem], from expected: [SyncItem]) -> String {
        "extra \(found.filter { !expected.contains($0) }), "
            + "missing \(expected.filter { !found.contains($0) })"
    }
}

/// Knows every content that was written, and which of them must survive.
///
/// An edit must be in a file at the end unless a user overwrote or deleted a file that had it at
/// that moment. A version or the trash doesn't count, since nobody would look there. The model
/// knows nothing about how the agent works.
final class EditModel {
    /// A kind of violation. Shrinking a run keeps it.
    enum Check: String {
        case lostEdit = "lost edit"
        case foreignContent = "foreign content"
        case changedFolder = "the only writer's folder changed"
        case falseConflict = "false conflict"
        case divergence, leak, trash
        case strayLink = "stray link"
        case ignoredFile = "ignored file"
        case untypedName = "a name that nobody typed"
        case needlessQuestion = "needless question"
        case unconfirmedDeletions = "unconfirmed deletions"
        case mountPoint = "mount point"
        /// The run itself went wrong.
        case run
    }

    let script: SyncScript
    /// The edits that are only in ignored files, so that no drive may have them.
    var ignoredEdits: Set<Int> = []
    /// Also checks that a drive keeps each edit that it has had, if only in its history. Who may
    /// read an edit is left to `checkPlaces` and `ShareViewer`.
    let contents: ContentChecker
    /// Who made each edit, or `nil` if it may disappear. Edit 0 is the empty file.
    private var origins: [String?] = [nil]
    private var editsByHash = [HashedContent.hash(of: []): 0]
    /// Whether users have put each edit in the share, outside it, or both.
    private var places: [Int: Set<Bool>] = [0: [false, true]]
    /// Where each edit was first written.
    private var firstOrigins: [Int: String] = [:]
    private var typedNames: Set<String> = []
    private var failures: [String] = []

    init(_ script: SyncScript, in simulator: Simulator) {
        self.script = script
        self.contents = ContentChecker(drives: SyncWorkload.buckets, users: [], in: simulator)
    }

    var violations: [String] { self.failures + self.contents.violations }
    var editCount: Int { self.origins.count - 1 }

    /// The first line of the next edit, which makes it unique. All have the same length.
    var nextHeader: [UInt8] { Array("# \(1_000_000 + self.origins.count)\n".utf8) }

    /// Records that `content` was written, and returns its edit. Content that was known before
    /// stays as it was: writing it again may not be a change to an agent.
    @discardableResult
    func record(_ content: [UInt8]) -> Int {
        let hash = HashedContent.hash(of: content)
        if let edit = self.editsByHash[hash] { return edit }
        self.editsByHash[hash] = self.origins.count
        let hashed = HashedContent(hash: Hex.encode(hash), sizeBytes: content.count)
        for drive in SyncWorkload.buckets {
            self.contents.model.put(hashed, in: drive, folder: "edit \(self.origins.count)") { _ in
                true
            }
        }
        self.origins.append(nil)
        return self.origins.count - 1
    }

    /// Demands that a new edit survives.
    func require(_ edit: Int, origin: String) {
        self.origins[edit] = origin
        self.firstOrigins[edit] = origin
    }

    func describe(_ edit: Int) -> String {
        "edit \(edit)" + (self.firstOrigins[edit].map { " (\($0))" } ?? "")
    }

    /// Records that a user has typed the names in a path.
    func type(_ path: String) {
        self.typedNames.formUnion(path.splitBytes(separator: "/").map { String($0) })
    }

    func isTyped(_ name: String) -> Bool {
        self.typedNames.contains(name) || SyncItem.isConflictCopy(name)
    }

    /// Allows an edit to disappear.
    func release(_ edit: Int?) { if let edit { self.origins[edit] = nil } }

    func edit(withHash hash: [UInt8]?) -> Int? { hash.flatMap { self.editsByHash[$0] } }

    func edit(of content: [UInt8]) -> Int? { self.edit(withHash: HashedContent.hash(of: content)) }

    /// Records that a user has put an edit in a drive.
    func place(_ edit: Int, isShared: Bool) { self.places[edit, default: []].insert(isShared) }

    /// Records that a power cut has reverted a user's write, which may be in another drive by now.
    func reveal(_ edit: Int, isShared: Bool) { self.places[edit]?.insert(isShared) }

    /// Checks that each edit is in the drive where it was first seen, or where a user has put it.
    func checkPlaces(_ items: [SyncItem]) {
        for item in items {
            guard let edit = item.edit else { continue }
            let places = self.places[edit] ?? [item.isShared]
            self.places[edit] = places
            if !places.contains(item.isShared) {
                self.fail(.leak, "\(item) comes from another drive")
            }
        }
    }

    func fail(_ check: Check, _ text: String) {
        let violation = "\(check.rawValue): \(text)"
        guard !self.failures.contains(violation) else { return }
        self.failures.append(violation)
        self.script.tell("violation", violation)
    }

    /// Checks that the drive has every required edit.
    func check(_ items: [SyncItem]) {
        let present = Set(items.compactMap(\.edit))
        for case (let edit, let origin?) in self.origins.enumerated() where !present.contains(edit)
        {
            self.fail(.lostEdit, "edit \(edit) (\(origin))")
        }
    }
}

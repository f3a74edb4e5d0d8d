import Primitives

/// The ignore files that apply to the items of one folder.
///
/// They nest as in git: each file's patterns are relative to its own folder, and the deepest file
/// with a matching pattern decides. The default patterns come last. An ignored folder isn't looked
/// into, so nothing below it can be included again.
public struct FolderRules: Equatable, Sendable {
    /// One ignore file.
    public struct Layer: Equatable, Sendable {
        /// Raw values are stored, and never change.
        public enum Kind: String, Codable, Sendable {
            case top, nested
            /// The top folder's file, as a share in that folder sees it. No deeper file overrides
            /// what it ignores, since other users write those.
            case outer
        }

        public let kind: Kind
        public let rules: IgnoreRules
        /// The path from the file's folder to this one, with a slash after each name. It is empty
        /// if no pattern depends on it.
        public let lead: [UInt8]

        public init(_ kind: Kind, _ rules: IgnoreRules, lead: [UInt8] = []) {
            (self.kind, self.rules) = (kind, rules)
            self.lead = rules.hasAnchoredPatterns ? lead : []
        }
    }

    /// Ignores not even what the default patterns match.
    public static let nothing = FolderRules([Layer(.nested, IgnoreRules(Array("!*".utf8)))])
    public static let everything = FolderRules([Layer(.nested, IgnoreRules(Array("*".utf8)))])
    /// A deep path that no pattern names.
    private static let elsewhere = Array(String(repeating: "\u{1}/", count: 16).utf8)

    /// The outermost file comes first.
    public let layers: [Layer]

    public init(_ layers: [Layer]) { self.layers = layers.filter { !$0.rules.isEmpty } }

    /// Whether a pattern leads through this folder, as `/proj/.env` does through `proj`.
    public var namesFolder: Bool {
        self.layers.contains { !$0.rules.isSame(below: $0.lead, and: Self.elsewhere) }
    }

    /// Returns the same files as a folder below sees them. `path` ends with a slash.
    public func below(_ path: some Collection<UInt8>) -> FolderRules {
        FolderRules(self.layers.map { Layer($0.kind, $0.rules, lead: $0.lead + path) })
    }

    /// Adds a deeper file.
    public func adding(_ rules: IgnoreRules?) -> FolderRules {
        rules.map { FolderRules(self.layers + [Layer(.nested, $0)]) } ?? self
    }

    /// Returns whether the last name of a relative path is ignored.
    public func ignores(_ path: [UInt8], isFolder: Bool) -> Bool {
        var budget = IgnoreRules.maxSteps
        return self.ignores(path, isFolder: isFolder, budget: &budget)
    }

    /// Like `ignores(_:isFolder:)`. The path counts as ignored if `budget` becomes negative.
    public func ignores(_ path: [UInt8], isFolder: Bool, budget: inout Int) -> Bool {
        let name = path[(path.lastIndex(of: UInt8(ascii: "/")).map { $0 + 1 } ?? 0)...]
        if name.first == UInt8(ascii: ".") {
            if name.elementsEqual(SyncRules.ignoreFile.utf8) { return false }
            let key = FoldedName.of(String(repairing: name))
            if SyncRules.ownNames.contains(where: { key.elementsEqual($0.utf8) })
                || key.starts(with: SyncRules.temporaryPrefix.utf8)
            {
                return true
            }
        }
        var isNegated = false
        for layer in self.layers.reversed() where !isNegated || layer.kind == .outer {
            let path = layer.lead.isEmpty ? path : layer.lead + path
            let verdict = layer.rules.verdict(path, isFolder: isFolder, budget: &budget)
            if verdict == true { return true }
            isNegated = isNegated || verdict == false
        }
        return !isNegated && SyncRules.defaults.matches(path, isFolder: isFolder, budget: &budget)
    }

    /// Returns whether these rules ignore all that `other` does. It may miss such a case.
    public func covers(_ other: FolderRules) -> Bool {
        var rest = other.layers[...]
        for layer in self.layers {
            if let old = rest.first, layer.rules.covers(old.rules),
                layer.lead == old.lead || old.rules.isSame(below: old.lead, and: layer.lead)
            {
                rest.removeFirst()
            } else if !layer.rules.covers(.empty) {
                return false
            }
        }
        return rest.isEmpty
    }
}

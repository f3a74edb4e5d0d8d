import Formats
import Primitives

/// A section of the cluster's configuration, with all that a form for it needs.
@Memberwise public struct ConfigSectionDocument: ListedDocument {
    public static let listName = "sections"
    public let name: String
    public let title: String
    public let help: String
    public let operatorOnly: Bool
    public let testHelp: String?
    public let testInput: String?
    public let changedAt: String?
    public let fields: [Field]

    @Memberwise public struct Field: APIDocument {
        public let name: String
        public let kind: String
        public let label: String
        public let help: String
        public let value: String
        public let defaultValue: String
        public let isSet: Bool
        public let erasesSecret: Bool
        public let choices: [String]
        public let min: Int?
        public let max: Int?
    }
}

/// One result of testing a section.
@Memberwise public struct ConfigFindingDocument: ListedDocument {
    public static let listName = "findings"
    public let ok: Bool
    public let text: String
}

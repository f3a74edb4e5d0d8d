import Catalog
import Formats
import WebDAV

/// Translates between roles and the permission bits of the OCS Share API.
///
/// A share never allows more than the client asked for: a restriction that no role can express is
/// rejected.
enum SharePermissions {
    private static let read: UInt64 = 1
    private static let update: UInt64 = 2
    private static let create: UInt64 = 4
    private static let delete: UInt64 = 8
    private static let share: UInt64 = 16
    static let editor = read | update | create | delete

    static func of(_ role: DriveRole) -> UInt64 {
        switch role {
        case .viewer: self.read
        case .uploader: self.create
        case .editor: self.editor
        case .manager: self.editor | self.share
        }
    }

    /// The role that a request to create or change a share asks for, or `nil` if it names none.
    ///
    /// - Throws: Status 400 if the request has a restriction that the share wouldn't enforce.
    static func role(in form: RequestParameters, on item: Item, isLink: Bool) throws -> DriveRole? {
        try self.rejectUnsupportedRestrictions(in: form, isLink: isLink)
        guard let text = form["permissions"] else {
            return isLink ? form["publicUpload"].map { $0 == "true" ? .editor : .viewer } : nil
        }
        // Clients ask for resharing by default. It is left out, because only managers may reshare,
        // and they can also delete permanently. Creating and deleting apply to folders only.
        let relevant = item.isFolder ? self.editor : self.read | self.update
        switch UInt64(text).map({ $0 & relevant }) {
        case self.read: return .viewer
        case self.create: return .uploader
        case relevant: return .editor
        default:
            throw DAVProblem.malformed(
                "These permissions aren't supported. Choose view only, upload only, or full editing"
            )
        }
    }

    private static func rejectUnsupportedRestrictions(
        in form: RequestParameters, isLink: Bool
    ) throws {
        func isOn(_ name: String) -> Bool { !["false", "0"].contains(form[name] ?? "false") }
        if isOn("hideDownload") || !self.allowsEverything(attributes: form["attributes"]) {
            throw DAVProblem.malformed("A share can't prevent downloads")
        }
        if form.hasArray("attributes") {
            throw DAVProblem.malformed("Share attributes must be sent as JSON")
        }
        if isOn("sendPasswordByTalk") {
            throw DAVProblem.malformed("Video verification isn't supported")
        }
        if isLink, form["shareWith"] != nil {
            throw DAVProblem.malformed(
                "A link can't be limited to one recipient. Share with the user")
        }
        if !isLink, form["password"] != nil {
            throw DAVProblem.malformed("Only links can have a password")
        }
    }

    /// Whether share attributes, such as `[{"scope": "permissions", "key": "download", "value":
    /// false}]`, turn no permission off. Older clients send `enabled` instead of `value`.
    private static func allowsEverything(attributes text: String?) -> Bool {
        guard let text, text != "null" else { return true }
        guard case .array(let attributes) = JSONValue(Array(text.utf8)) else { return false }
        return attributes.allSatisfy {
            $0["scope"]?.text != "permissions" || ($0["value"] ?? $0["enabled"]) == .bool(true)
        }
    }
}

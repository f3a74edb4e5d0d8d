import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import Primitives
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
    private static let editor = read | update | create | delete

    /// Returns the permissions that a client should suggest. The desktop client 3.7 takes them for
    /// the user's own, and disables its dialog unless they include sharing.
    static func defaults(for head: RequestHead) -> UInt64 {
        ClientQuirks(head).isDesktopSync ? self.editor | self.share : self.editor
    }

    /// The role that a request to change a share asks for, or `nil` if it names none.
    ///
    /// - Throws: Status 400 if the share wouldn't do what the request asks for.
    static func role(
        in form: RequestParameters, changing old: ItemShare, _ head: RequestHead
    ) throws -> DriveRole? {
        let (item, bits) = (old.located.item, UInt64(form["permissions"] ?? "") ?? 0)
        var isLink = false
        if case .link = old.access { isLink = true }
        // "Allow editing" in the desktop client 3.7 flips only the update bit, even for a folder.
        let toggled: [UInt64: DriveRole] = [
            self.read | self.update: .editor, self.editor ^ self.update: .viewer,
        ]
        if ClientQuirks(head).isDesktopSync, item.isFolder, let role = toggled[bits & self.editor] {
            try self.rejectUnsupportedRestrictions(in: form, isLink: isLink)
            return role
        }
        let role = try self.role(in: form, on: item, isLink: isLink)
        guard !isLink, bits & self.share != 0 else { return role }
        // The bits of an editor plus resharing stand for a manager. An existing manager stays one,
        // but this API doesn't promote anybody.
        if old.access.role == .manager, role == .editor { return .manager }
        // The Android app's "Can edit" includes resharing, also when only the expiry changes.
        let isPreset = role == .editor && head.userAgent?.containsBytes("(Android)") == true
        guard role != old.access.role || isPreset else {
            throw DAVProblem.malformed("Only managers can reshare. Assign that role in the web app")
        }
        return role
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
        if form["note"] != nil {
            throw DAVProblem.malformed("A share can't have a note. Leave it empty")
        }
        if isOn("sendPasswordByTalk") {
            throw DAVProblem.malformed("Video verification isn't supported")
        }
        if isLink, form["shareWith"] != nil {
            throw DAVProblem.malformed(
                "A link can't be limited to one recipient. Share with the user")
        }
        if !isLink, form["password"] != nil || form["label"] != nil {
            throw DAVProblem.malformed("Only links can have a password or a label")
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

import Catalog
import DriveAccess
import Formats
import Primitives

/// An audit entry in words, as the web app and the command line show it.
struct AuditDescription {
    /// The name of the item or account.
    let name: String
    let changes: [AccountChange]
    let details: AuditDetails
    private let entry: AuditEntry

    init(_ entry: AuditEntry) {
        self.entry = entry
        // A webhook's host may contain a colon.
        let isWebhook = [.webhookCreated, .webhookDeleted].contains(entry.action)
        (self.name, self.changes) =
            entry.item == nil && !isWebhook ? AccountChange.parse(entry.name) : (entry.name, [])
        var details = entry.details
        if let time = details[.expires].flatMap({ Int64($0) }) {
            details[.expires] = ISOTime.text(Timestamp(milliseconds: time))
        }
        self.details = details
    }

    /// A phrase such as `Shared “photos” with anna as editor`.
    var text: String {
        (self.entry.count > 1 ? self.countedAction : self.action)
            + self[.omitted, " (and ", " similar events that didn't fit into the log)"]
    }

    /// The phrase for several events. See `AuditEntry.count`.
    private var countedAction: String {
        let (count, name) = (self.entry.count, "“\(self.name)”")
        let phrases: [AuditAction: String] = [
            .created: "Added \(count) files to \(name)",
            .changed: "Edited \(count) files in \(name)",
            .versionsDeleted: "Deleted \(count) versions of \(name)",
        ]
        return phrases[self.entry.action] ?? "\(self.action), \(count) times"
    }

    private var action: String {
        let name = "“\(self.name)”"
        return switch self.entry.action {
        case .read: "Viewed \(name)"
        case .created: "Added \(name)" + self[.sender, ", sent by “", "” through a file request"]
        case .changed: "Edited \(self[.changed, "the ", " of "])\(name)"
        case .renamed: "Renamed \(self[.previousName, "“", "” "])to \(name)"
        case .moved:
            "Moved \(name)" + self[.previousName, " (formerly “", "”)"]
                + self[.previousFolder, " from “", "”"] + self[.folder, " to “", "”"]
                + self[.replaced, " over “", "”"]
        case .deleted: "Deleted \(name)" + self[.replaced, " by moving it over “", "”"]
        case .restored: "Restored \(name)" + self[.folder, " to “", "”"]
        case .permanentlyDeleted where self.entry.item == nil: "Emptied the trash"
        case .permanentlyDeleted: "Permanently deleted \(name)"
        case .shared:
            "Shared \(name)" + self[.user, " with "] + self[.role, " as "]
                + self[.previousRole, " instead of "]
                + (self.details[.expires] == "none" ? " without expiry" : self[.expires, " until "])
        case .unshared: "Stopped sharing \(name)" + self[.user, " with "]
        case .linkCreated: "Created a link to \(name)" + self.linkSettings
        case .linkChanged: "Edited a link to \(name)" + self.linkSettings
        case .linkDeleted: "Deleted a link to \(name)" + self.linkSettings
        case .linkCopied: "Copied a link to \(name)"
        case .linksListed: "Listed the links of \(self.name)"
        case .versionsDeleted: "Deleted versions of \(name)"
        case .lockBroken: "Unlocked \(name)" + self[.user, ", locked by "]
        case .released: "Released blocked content of \(name)" + self[.reason, " despite "]
        case .signedIn: "Signed in"
        case .signInFailed: "Failed to sign in" + self[.reason, ": "]
        case .passwordChanged: "Changed the password"
        case .userChanged: self.accountChange
        case .identityLinked: "Linked \(name) to single sign-on"
        case .identityUnlinked: "Unlinked \(name) from single sign-on"
        case .suspended: "Suspended \(name) until the next sign-in at the provider"
        case .resumed: "Ended the suspension of \(name)"
        case .promotedByGroup: "Granted admin role to \(name), as a member of a group"
        case .demotedByGroup: "Removed the admin role that a group gave to \(name)"
        case .userRemoved: "Deleted the account \(name)"
        case .twoFactorChanged:
            (self.details[.twoFactor].map { "Turned \($0)" } ?? "Changed")
                + " two-factor authentication"
        case .passwordReset: "Reset the password of \(name)"
        case .passwordRecovered: "Reset the password with a link from an email"
        case .emailChanged: "Changed the email address of \(name)"
        case .linkMailed: "Emailed a link to \(name)" + self[.user, " to "]
        case .accessKeyCreated: "Created the access key \(name)" + self.keyLimits
        case .accessKeyDeleted: "Deleted the access key \(name)"
        case .webhookCreated: "Created a webhook to \(name)"
        case .webhookDeleted: "Deleted a webhook to \(name)"
        case .memberAdded: "Set the team role of \(name)" + self[.role, " to "]
        case .memberRemoved: "Removed the team member \(name)"
        case .driveTransferred: "Transferred the drive to \(name)"
        case .bucketChanged: "Changed the bucket \(name)" + self[.changed, ": "]
        case .bucketTransferred: "Transferred the bucket \(name)" + self[.user, " to "]
        case .bucketDeleted: "Deleted the bucket \(name) with its owner"
        case .objectChanged: "Changed the object \(name)" + self[.changed, ": "]
        case .configChanged: "Changed the \(name) settings" + self[.changed, ": "]
        }
    }

    /// Returns a detail between two texts, or nothing if the entry lacks it.
    private subscript(key: AuditDetails.Key, before: String, after: String = "") -> String {
        self.details[key].map { before + $0 + after } ?? ""
    }

    private var keyLimits: String { self[.scope, " with "] + self[.expires, " until "] }

    private var linkSettings: String {
        let settings: [String] = [
            self.details[.label].map { "“\($0)”" }, self.details[.role],
            self.details[.password].map { $0 == "none" ? "no password" : "password set" },
            self.details[.expires].map { $0 == "none" ? "no expiry" : "expires \($0)" },
            self.details[.maxDownloads].map { "download limit \($0)" },
            self.details[.publicCache].map {
                "public caching " + ($0 == "none" ? "off" : "\($0)s")
            },
        ].compactMap { $0 }
        return settings.isEmpty ? "" : " (\(settings.joined(separator: ", ")))"
    }

    private var accountChange: String {
        if let role = self.details[.role] {
            return role == "none"
                ? "Ended the membership in the team “\(self.name)”"
                : "Set the role in the team “\(self.name)” to \(role)"
        }
        guard !self.changes.isEmpty else { return "Updated the account “\(self.name)”" }
        return self.changes.map(self.text).joined(separator: ", ") + ": \(self.name)"
    }

    private func text(of change: AccountChange) -> String {
        switch change {
        case .created: "Created the account"
        case .promoted: "Granted admin role"
        case .demoted: "Removed admin role"
        case .disabled: "Disabled"
        case .enabled: "Enabled"
        case .profile: "Updated the profile"
        case .quota where self.details[.quota] == "none": "Removed the quota"
        case .quota: "Changed the quota" + self[.quota, " to ", " bytes"]
        case .buckets: "Changed the permission to create buckets"
        case .directoryOn: "Turned on the directory"
        case .directoryOff: "Turned off the directory"
        case .memberLinksOn: "Allowed members to create links"
        case .memberLinksOff: "Turned off the links of members"
        case .twoFactorRequired: "Required two-factor authentication"
        case .branding: "Changed the organization's name, logo or color"
        case .twoFactorOptional: "Made two-factor authentication optional"
        }
    }
}

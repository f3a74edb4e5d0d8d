import Primitives

extension Inbox.Entry {
    /// Describes the entry for mail and apps, without a final period.
    ///
    /// - Parameters:
    ///   - actors: The names to show for the notification's actors.
    ///   - date: Formats a deadline.
    public func sentence(by actors: [String], date: (Timestamp) -> String) -> String {
        let (event, count) = (self.notification, self.count)
        let who = actors.joined(separator: ", ")
        let item = "“\(UserNotification.shortened(event.name))”"
        return switch event.kind {
        case .shared: "\(who) shared \(item) with you"
        case .filesReceived: "\(count) \(count == 1 ? "file" : "files") arrived in \(item)"
        case .addedToTeam where event.actors == [UserName.system.text]:
            "You were added to the team drive \(item)"
        case .addedToTeam: "\(who) gave you access to the team drive \(item)"
        case .teamJoined: "\(who) gave themselves access to the team drive \(item)"
        case .memberAdded: "\(item) was given a role in your team “\(event.item.drive)”"
        case .passwordReset: "\(who) reset your password"
        case .twoFactorReset: "\(who) reset your two-factor authentication"
        case .massChange: "\(who) changed or deleted many files in \(item). Rewind can undo that"
        case .fileDamaged: "\(item) doesn't have the content that was uploaded. Upload it again"
        case .fileQuarantined: "A virus was found in a version of \(item), which is now blocked"
        case .virusFound: "\(item) was found in the drive “\(event.item.drive)”, and is blocked"
        case .fileBlocked:
            "\(item) couldn't be scanned for viruses, and is blocked. "
                + "The administrators were asked to release it"
        case .releaseNeeded:
            "A file in the drive \(item) couldn't be scanned for viruses. "
                + "It is blocked until you release it in the admin console"
        case .fileReleased: "An administrator released \(item), so it can be opened"
        case .emailChanged: "\(who) changed your email address"
        case .passwordRecovered: "Your password was reset with a link from an email"
        case .configChanged: "The server's settings for \(item) were changed"
        case .webhookDisabled: "Your webhook to \(item) was disabled"
        case .webhookDeleted: "Your webhook to \(item) lost access to its folder, and was deleted"
        case .identityLinked: "Your account was linked to single sign-on"
        case .identityUnlinked: "\(who) unlinked your account from single sign-on"
        case .signInDue:
            "Sign in by \(date(event.deadline ?? event.time)), or your devices will stop"
        case .suspended: "Your devices, keys and links are suspended until you sign in again"
        }
    }
}

extension UserNotification {
    private static let maxNameBytes = 120

    /// Truncates a name for use in a sentence.
    public static func shortened(_ name: String) -> String {
        name.prefix(bytes: Self.maxNameBytes) + (name.utf8.count > Self.maxNameBytes ? "…" : "")
    }
}

extension User {
    /// The display name with the username, since anybody can take any display name.
    public var fullName: String {
        self.displayName.isEmpty
            ? self.name.text : "\(UserNotification.shortened(self.displayName)) (\(self.name))"
    }
}

import Catalog

/// Why an operation on an account failed.
package enum AccountError: Error, Equatable, Sendable, CustomStringConvertible {
    /// The session is invalid, or its user lacks the permission.
    case forbidden
    case noSuchUser(UserName)
    case nameTaken(UserName)
    case nameReserved(UserName)
    case emailTaken(EmailAddress)
    case badEmail
    /// The change would leave no administrator.
    case lastAdministrator(UserName)
    case newOwnerIsSame(UserName)
    case noSuchTeam(UserName)
    case driveNameTaken(BucketName)
    case noSuchDrive(BucketName)
    case tooManyMembers
    case wrongCode
    case badPassword
    /// The user has a linked identity, or passwords are turned off.
    case noPassword
    case invitationExpired
    /// The token from a mail isn't valid.
    case linkExpired
    case mailOff
    case tooMuchMail
    case noSuchKey
    case tooManyKeys(Int)
    case noSuchWebhook
    case tooManyWebhooks
    /// The master key is being rotated.
    case masterKeyRotating

    package var description: String {
        switch self {
        case .forbidden: "Only administrators can do this. If you are one, sign in again"
        case .noSuchUser(let name): "There is no user \(name)"
        case .nameTaken(let name):
            "The name \(name) is already used by a user, a bucket, a bucket policy, or the owner "
                + "of a bucket or an access key. Choose another name"
        case .nameReserved(let name): "The name \(name) is reserved. Choose another name"
        case .emailTaken(let address): "Another user already has the email address \(address)"
        case .badEmail: "Enter an email address such as ada@example.org"
        case .lastAdministrator(let name):
            "\(name) is the only administrator who can have a password. "
                + "Make another such user an administrator first"
        case .newOwnerIsSame(let name):
            "Can't transfer the drives of \(name) to \(name). Choose another user or team"
        case .noSuchTeam(let name): "There is no team \(name)"
        case .noSuchDrive(let name): "There is no drive \(name)"
        case .driveNameTaken(let name):
            "The drive name \(name) isn't available. Choose another name"
        case .tooManyMembers:
            "A team can have at most \(CatalogLimits.usersPerTeam) members, and a user can be in "
                + "at most \(CatalogLimits.teamsPerUser) teams"
        case .wrongCode:
            "The code is incorrect or has expired. Enter the current code from your app"
        case .badPassword: "A password must be 8 to 1,024 bytes long"
        case .noPassword: "This account must use single sign-on, and can't have a password"
        case .invitationExpired:
            "This invitation has expired or was already used. Ask an administrator for a new one"
        case .linkExpired: "This link has expired, was already used, or is for another account"
        case .mailOff: "This server isn't set up to send email. Ask your administrator"
        case .tooMuchMail:
            "That is too much email for one day. You can send links to "
                + "\(MailContent.linksPerDay) addresses, 50 at a time, and ask for 10 "
                + "confirmations"
        case .noSuchKey: "You have no such access key"
        case .tooManyKeys(let limit): "You already have \(limit) access keys. Delete one first"
        case .noSuchWebhook: "There is no such webhook"
        case .tooManyWebhooks:
            "A user can have \(Webhook.maxPerUser) webhooks, \(Webhook.maxPerUserAndDrive) of them "
                + "in one drive. A drive can have \(Webhook.maxPerDrive), half of them only from "
                + "its managers. Delete one first"
        case .masterKeyRotating: "The master key is being rotated. Try again"
        }
    }
}

import Catalog
import ClusterClient

/// Why an account stays as it is.
package enum AccountError: Error, Equatable, Sendable, CustomStringConvertible {
    /// The session has ended, or its user may not do this.
    case forbidden
    case noSuchUser(UserName)
    case nameTaken(UserName)
    case nameReserved(UserName)
    /// Nobody could manage users any more.
    case lastAdministrator(UserName)
    case heirIsSame(UserName)
    case noSuchTeam(UserName)
    case driveNameTaken(BucketName)
    case noSuchDrive(BucketName)
    case tooManyMembers
    case wrongCode
    case badPassword
    case invitationEnded
    case noSuchKey
    case tooManyKeys(Int)
    /// The master key is being replaced.
    case masterKeyChanges
    case cluster(ClusterError)

    package var description: String {
        switch self {
        case .forbidden: "Only administrators may do this. Sign in again if you are one"
        case .noSuchUser(let name): "There is no user \(name)"
        case .nameTaken(let name):
            "A user, a bucket or the owner of an access key has the name \(name) already. Choose "
                + "another name"
        case .nameReserved(let name):
            "\(name) is reserved for the service. Choose another name"
        case .lastAdministrator(let name):
            "\(name) is the only administrator. Give somebody else that role first"
        case .heirIsSame(let name): "\(name) can't inherit from themselves. Name another heir"
        case .noSuchTeam(let name): "There is no team \(name)"
        case .noSuchDrive(let name): "There is no drive \(name)"
        case .driveNameTaken(let name): "A drive can't be called \(name). Choose another name"
        case .tooManyMembers:
            "A team has at most \(CatalogLimits.usersPerTeam) members, and a user is in at most "
                + "\(CatalogLimits.teamsPerUser) teams"
        case .wrongCode: "The code is wrong or too old. Type the one that the app shows now"
        case .badPassword: "A password has 8 to 1,024 bytes"
        case .invitationEnded:
            "The invitation was used already, or its time is over. Ask an administrator for a new one"
        case .noSuchKey: "You have no such access key"
        case .tooManyKeys(let most): "You have \(most) access keys. Delete one first"
        case .masterKeyChanges: "The master key is being replaced. Try again"
        case .cluster(let error): "\(error)"
        }
    }
}

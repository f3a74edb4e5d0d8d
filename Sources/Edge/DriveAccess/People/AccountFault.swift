import Catalog
import ClusterClient

/// Why an account stays as it is.
package enum AccountFault: Error, Equatable, Sendable, CustomStringConvertible {
    /// The session has ended, or its person may not do this.
    case forbidden
    case noSuchPerson(PersonName)
    case nameTaken(PersonName)
    case nameReserved(PersonName)
    /// Nobody could manage people any more.
    case lastAdministrator(PersonName)
    case heirIsSame(PersonName)
    case noSuchTeam(PersonName)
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
    case cluster(ClusterFault)

    package var description: String {
        switch self {
        case .forbidden: "Only administrators may do this. Sign in again if you are one"
        case .noSuchPerson(let name): "There is no person \(name)"
        case .nameTaken(let name):
            "A person, a bucket or the owner of an access key has the name \(name) already. Choose "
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
            "A team has at most \(CatalogLimits.peoplePerTeam) members, and a person is in at most "
                + "\(CatalogLimits.teamsPerPerson) teams"
        case .wrongCode: "The code is wrong or too old. Type the one that the app shows now"
        case .badPassword: "A password has 8 to 1,024 bytes"
        case .invitationEnded:
            "The invitation was used already, or its time is over. Ask an administrator for a new one"
        case .noSuchKey: "You have no such access key"
        case .tooManyKeys(let most): "You have \(most) access keys. Delete one first"
        case .masterKeyChanges: "The master key is being replaced. Try again"
        case .cluster(let fault): "\(fault)"
        }
    }
}

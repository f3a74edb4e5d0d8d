import Catalog
import Primitives
import Signing

/// The rule by which a request was refused, or its transfer was cut.
///
/// It is for the operator. The client gets a `Refusal`, which says less: a link that was deleted
/// and one whose creator is disabled look the same. A denial never contains a secret.
package enum Denial: Error, Equatable, Sendable {
    /// What a request has presented.
    package enum Credential: Equatable, Sendable {
        case session, signedURL, link
        case accessKey(String)
    }

    package enum Link: String, Sendable {
        case itemDeleted = "its item is in the trash"
        case creatorLostRole = "its creator may no longer share its item"
        case passwordMissing = "the request lacks its password"
        case wrongPassword = "the password is wrong"
        case changed = "its role or password has changed"
        case notPublic = "it has got a password, a download limit or another role"
        case usedUp = "it has reached its download limit"
        case unknownClient = "it has a download limit, and the client may be a robot"
    }

    // The credential.

    case noCredential
    /// It never existed, or was deleted or revoked.
    case unknown(Credential)
    case ended(Credential, of: String, CredentialEnd)
    /// An S3 signature doesn't hold. The reason is `nil` if it simply differs.
    case signature(SigV4Refusal?)
    case signedURL(SignedURLRefusal)
    case signIn(SignInFailure)
    case link(Link)
    case linkRules(LinkRuleError)
    /// The fields of a form don't satisfy its signed policy, or it has none.
    case formPolicy

    // What the credential may do.

    case twoFactorRequired
    case reauthenticationRequired
    case notAdministrator
    case operatorOnly
    /// The session, signed URL or signature is limited to other things.
    case outsideScope
    case bucket(BucketName, S3Action, BucketDenial)
    /// A bucket's object lock or public access block forbids a change.
    case bucketSetting(BucketRefusal)
    /// The user's role on an item of a drive is too low.
    case role
    /// The item doesn't exist, or the user has no role on it.
    case invisibleItem
    /// An upload, a webhook or the like is looked up only among the user's own.
    case notOwn(String)
    /// The user was disabled or deleted while their request ran.
    case userInactive
    /// An administrator's or operator's setting, by its name.
    case setting(String)
    /// Virus scanning withholds the content: it is infected, or must first be found clean.
    case quarantined(ScanVerdict)
    /// Nobody may do this, and the protocol says so with 403.
    case unsupported

    // The way by which the request came.

    /// A page of another site may have sent it with the user's cookie.
    case crossSite
    case noCORSRule
    /// The cache node isn't trusted with more than downloads.
    case onlyDownloads
    /// The cache node was removed, or the request now leads to other content than it was sending.
    case leaseEnded
    /// A cache node's edge has ended the transfer, and has recorded the reason under this ID.
    case endedByEdge(String)

    // The circumstances of another denial.

    /// An anonymous S3 request gets `AccessDenied`, whatever is wrong with it.
    indirect case anonymous(Denial)
    /// The request had been allowed, and was checked again while it ran.
    indirect case revoked(Denial)
    /// Only a part of the request was refused, such as one entry of a batch.
    indirect case partial(Denial)
    /// The check failed with another final error, such as a missing bucket.
    case failed(String)

    /// The denial without its circumstances.
    package var rule: Denial {
        switch self {
        case .anonymous(let denial), .revoked(let denial), .partial(let denial): denial.rule
        case _: self
        }
    }
}

extension ScanStatus {
    /// Throws `Denial.quarantined` unless the content may be read.
    package func requireReadable() throws(Denial) {
        if let verdict = self.blockingVerdict { throw .quarantined(verdict) }
    }

    /// Throws `Denial.quarantined` if the content is infected. Editing goes on under any other
    /// verdict, since every save is pending at first.
    package func requireUninfected() throws(Denial) {
        if self.verdict.isInfected { throw .quarantined(self.verdict) }
    }
}

extension ScanVerdict {
    /// Tells a user why content with this verdict is withheld, without a final period.
    package var explanation: String {
        switch self {
        case .infected: "This file is in quarantine because the virus scanner found malware in it"
        case .notScanned(let reason):
            "This file couldn't be scanned for viruses, so it is blocked until an administrator "
                + "releases it. \(reason.advice)"
        case .pending, .clean, .released: "This file is waiting for its virus scan. Try again later"
        }
    }
}

extension UnscannedReason {
    /// The cause, and what would avoid it, without a final period.
    fileprivate var advice: String {
        switch self {
        case .tooLarge: "It is too large, or holds too many files. Smaller ones can be scanned"
        case .encrypted: "It is protected by a password. A copy without one can be scanned"
        case .malformedArchive:
            "It is a damaged or unusual zip file. Its files can be scanned unzipped"
        case .scannerFailed: "The scanner failed on it"
        case .alertsOff: "The scanner isn't set up correctly"
        }
    }
}

extension Denial: CustomStringConvertible {
    package var description: String {
        switch self {
        case .noCredential: "the request has no credential"
        // A client may have sent its secret in place of the ID.
        case .unknown(.accessKey(let id)):
            "the access key \(id.ifSafeToLog(allowsLowerCase: false)) doesn't exist, or was revoked"
        case .unknown(let credential): "the \(credential) doesn't exist, or was revoked"
        case .ended(let credential, let user, let end): "\(user)'s \(credential) \(end.phrase)"
        case .signature(let reason): "the S3 signature is invalid (\(reason?.code ?? "mismatch"))"
        case .signedURL(let reason): "the signed URL \(reason.phrase)"
        case .signIn(.unknownUser):
            "the sign-in failed: no user has that name, or the user has no password"
        case .signIn(let reason): "the sign-in failed: \(reason.rawValue)"
        case .link(let reason): "the link doesn't work: \(reason.rawValue)"
        case .linkRules(let error): "the rules for links forbid it: \(error.message)"
        case .formPolicy: "the form doesn't satisfy a signed policy"
        case .twoFactorRequired: "the user must first set up two-factor authentication"
        case .reauthenticationRequired: "the user hasn't confirmed their password recently"
        case .notAdministrator: "the user is no administrator, or their session has ended"
        case .operatorOnly: "only the operator may do this"
        case .outsideScope: "the credential's scope doesn't cover it"
        case .bucket(let name, let action, let rule): "\(action) in \(name): \(rule)"
        case .bucketSetting(let refusal): "the bucket's settings forbid it: \(refusal)"
        case .role: "the user's role on the item is too low"
        case .invisibleItem: "the item doesn't exist, or the user has no role on it"
        case .notOwn(let kind): "the \(kind) doesn't exist, or isn't the user's"
        case .userInactive: "the user was disabled or deleted"
        case .setting(let name): "the setting \(name) forbids it"
        case .quarantined(let verdict): "the content's virus scan verdict is \(verdict.name)"
        case .unsupported: "nobody may do this"
        case .crossSite: "a page of another site may have sent the request"
        case .noCORSRule: "no CORS rule of the bucket allows the request"
        case .onlyDownloads: "the cache node may pass on only downloads"
        case .leaseEnded: "the cache node was removed, or the content has changed"
        case .endedByEdge(let id): "the edge has ended the cache node's lease; see \(id)"
        case .partial(let denial): "a part of the request was refused: \(denial)"
        case .anonymous(let denial): "the request is anonymous, and \(denial)"
        case .revoked(let denial): "access ended during the request: \(denial)"
        case .failed(let reason): "it failed before access was granted: \(reason)"
        }
    }
}

extension Denial.Credential: CustomStringConvertible {
    package var description: String {
        switch self {
        case .session: "session"
        case .signedURL: "signed URL"
        case .link: "link"
        case .accessKey(let id): "access key \(id)"
        }
    }
}

extension CredentialEnd {
    fileprivate var phrase: String {
        switch self {
        case .expired: "has expired"
        case .wrongStage: "hasn't been approved"
        case .userDisabled: "is suspended: the user is disabled"
        case .userSuspended: "is suspended until the user signs in at the identity provider"
        case .userDeleted: "was revoked: the user was deleted"
        case .passwordChanged: "was revoked: the user's password or linked identity has changed"
        }
    }
}

extension SignedURLRefusal {
    fileprivate var phrase: String {
        switch self {
        case .malformed: "is malformed"
        case .unknownKey(let id): "names the signing key \(id), which is unknown or was removed"
        case .unknownSigner(let id):
            "names the key pair \(id.ifSafeToLog(allowsLowerCase: true)), "
                + "which is unknown or was removed"
        case .badSignature: "has an invalid signature"
        case .notYetValid: "isn't valid yet"
        case .expired: "has expired"
        case .wrongMethod: "doesn't allow this method"
        case .wrongPath: "is for another path"
        case .wrongNetwork: "is for another network"
        case .staleEpoch: "was revoked with all URLs of its bucket"
        case .revoked: "was revoked by the bucket's owner"
        case .invalidPolicy: "has an invalid policy"
        case .outsideGrant: "was signed by a key that has no access to this object"
        }
    }
}

extension String {
    /// Returns a client's text if it looks like the ID of a key. A mangled URL or cookie can put a
    /// signature or a session token in its place.
    fileprivate func ifSafeToLog(allowsLowerCase: Bool) -> String {
        let isID =
            self.utf8.count <= 24
            && self.utf8.allSatisfy {
                switch Unicode.Scalar($0) {
                case "0"..."9", "A"..."Z", "-", "_": true
                case "a"..."z": allowsLowerCase
                default: false
                }
            }
        return isID ? self : "[redacted]"
    }
}

import Catalog
import ClusterClient
import DriveAccess
import HTTPSyntax
import IORuntime
import ObjectAccess
import Signing

/// An error that an API can report to its client.
package protocol RefusalConvertible: Error {
    var refusal: Refusal { get }
}

extension AccessError: RefusalConvertible { package var refusal: Refusal { Refusal(of: self) } }
extension AccountError: RefusalConvertible { package var refusal: Refusal { Refusal(of: self) } }
extension BodyError: RefusalConvertible { package var refusal: Refusal { Refusal(of: self) } }
extension Denial: RefusalConvertible { package var refusal: Refusal { Refusal(of: self) } }
extension DriveRefusal: RefusalConvertible { package var refusal: Refusal { Refusal(of: self) } }
extension OverloadError: RefusalConvertible { package var refusal: Refusal { .init(.overloaded) } }
extension SigV4Refusal: RefusalConvertible { package var refusal: Refusal { Refusal(of: self) } }

extension ClusterError: RefusalConvertible {
    package var refusal: Refusal { AccessError(self).refusal }
}

extension ConfigProblem: RefusalConvertible {
    package var refusal: Refusal {
        Refusal(.badRequest, code: "invalid", self.message, field: self.field)
    }
}

extension LinkRuleError: RefusalConvertible {
    package var refusal: Refusal {
        let field: String? =
            switch self {
            case .forbidden, .signedURL: nil
            case .passwordRequired: "password"
            case .tooLong: "lifetime_seconds"
            }
        return Refusal(.linkRules(self), code: "link-rules", self.message, field: field)
    }
}

extension PolicyError: RefusalConvertible {
    package var refusal: Refusal { Refusal(.invalidArgument, self.message) }
}

extension BucketRefusal: RefusalConvertible {
    package var refusal: Refusal {
        switch self {
        case .publicAccessBlocked, .versionLocked: Refusal(.bucketSetting(self), self.description)
        case .settingsChanged: Refusal(.conflict, code: "changed", self.description)
        case .isDrive: Refusal(.notImplemented, self.description)
        case .aclsDisabled, .hasPublicACL, .lockNeedsVersioning, .lockNotEnabled, .settingsTooLarge:
            Refusal(.invalidRequest, self.description)
        }
    }
}

extension DriveObjectError: RefusalConvertible {
    package var refusal: Refusal {
        switch self {
        case .locked: Refusal(.locked)
        case .encodedContent: .encodedContent
        case .unusablePath(let reason): Refusal(.invalidArgument, "This is a drive: \(reason)")
        }
    }
}

extension Refusal {
    /// Converts whatever a handler throws. An unknown error becomes a 500, and is only logged.
    package init(of error: any Error) {
        self =
            error as? Refusal ?? (error as? any RefusalConvertible)?.refusal
            ?? Refusal(.internalError, cause: "\(error)")
    }

    package init(of reason: DriveRefusal) {
        let (status, code): (Status, String) =
            switch reason {
            // The same response for both, so that it doesn't reveal which drives exist.
            case .noSuchDrive, .noSuchItem: (.notFound, "no-such-file")
            case .noSuchUpload: (.notFound, "no-such-upload")
            case .forbidden: (.forbidden, "forbidden")
            case .changed: (.preconditionFailed, "changed")
            case .readersAdded: (.preconditionFailed, "readers-added")
            case .readersLost: (.preconditionFailed, "readers-lost")
            case .readersAddedAndLost: (.preconditionFailed, "readers-added-and-lost")
            case .shared: (.preconditionFailed, "shared")
            case .wrongKind: (.conflict, "wrong-kind")
            case .nameTaken, .spelledDifferently: (.conflict, "name-taken")
            case .mediaTypeTooLong: (.badRequest, "media-type-too-long")
            case .tooDeep: (.conflict, "too-deep")
            case .insideItself: (.conflict, "inside-itself")
            case .isRoot: (.conflict, "is-drive")
            case .notDeleted: (.conflict, "not-deleted")
            case .folderGone: (.conflict, "folder-gone")
            case .contentMismatch: (.badRequest, "content-mismatch")
            case .locked: (.locked, "locked")
            case .noSuchLock: (.conflict, "no-such-lock")
            case .fenced: (.conflict, "fenced")
            case .outsideHistory: (.conflict, "outside-history")
            case .tooManyChanges: (.conflict, "too-many-changes")
            case .rewindInProgress: (.conflict, "rewind-in-progress")
            case .isOwner: (.conflict, "is-owner")
            case .limitReached, .tooManyGrants, .tooManyLinks, .tooManyUploads, .tooManyLocks,
                .tooManyHolders, .tooManyJobs:
                (.conflict, "too-many")
            case .quotaExceeded, .tooManyFiles, .changeQuotaExceeded:
                (.insufficientStorage, "quota-exceeded")
            case .trashFull: (.insufficientStorage, "trash-full")
            }
        self.init(
            status, code: code, reason.description, field: reason == .folderGone ? "path" : nil)
        if reason == .forbidden { self = self.because(.role) }
        if reason == .noSuchUpload { self = self.because(.notOwn("upload")) }
    }

    package init(of error: AccountError) {
        func make(_ status: Status, _ code: String, field: String? = nil) -> Refusal {
            Refusal(status, code: code, error.description, field: field)
        }
        self =
            switch error {
            case .forbidden: Refusal(.notAdministrator, code: "forbidden", error.description)
            case .noSuchUser: make(.notFound, "no-such-user")
            case .noSuchKey: make(.notFound, "no-such-key").because(.notOwn("access key"))
            case .noSuchWebhook: make(.notFound, "no-such-webhook").because(.notOwn("webhook"))
            case .tooManyWebhooks: make(.conflict, "too-many")
            case .noSuchTeam: make(.notFound, "no-such-team").because(.notOwn("team"))
            case .noSuchDrive: make(.notFound, "no-such-drive")
            case .nameTaken, .nameReserved: make(.conflict, "name-taken", field: "username")
            case .emailTaken: make(.conflict, "email-taken", field: "email")
            case .badEmail: make(.badRequest, "invalid", field: "email")
            case .driveNameTaken: make(.conflict, "name-taken", field: "name")
            case .lastAdministrator: make(.conflict, "last-administrator")
            case .tooManyMembers, .tooManyKeys: make(.conflict, "too-many")
            case .wrongCode: make(.badRequest, "wrong-code", field: "code")
            case .newOwnerIsSame: make(.badRequest, "invalid", field: "new_owner")
            case .badPassword: make(.badRequest, "invalid", field: "password")
            case .noPassword: make(.conflict, "sso-required")
            case .invitationExpired: make(.gone, "invitation-expired").because(.unknown(.link))
            case .linkExpired: make(.gone, "link-expired").because(.unknown(.link))
            case .mailOff: make(.conflict, "mail-off")
            case .tooMuchMail: make(.conflict, "too-many")
            case .masterKeyRotating: Refusal(.unavailable, error.description)
            }
    }

    package init(of error: AccessError) {
        switch error {
        case .noSuchBucket(let name):
            self.init(.noSuchBucket)
            self.details = [Detail("BucketName", name.text)]
        case .noSuchKey: self.init(.noSuchKey)
        case .noSuchVersion: self.init(.noSuchVersion)
        case .isDeleteMarker(let marker, let time):
            self.init(.methodNotAllowed)
            self.deleteMarker = marker
            self.lastModified = time
            self.allowedMethods = "DELETE"
        case .noSuchUpload: self.init(.noSuchUpload)
        case .bucketNotEmpty: self.init(.bucketNotEmpty)
        case .bucketTaken: self.init(.bucketTaken)
        case .preconditionFailed: self.init(.preconditionFailed)
        case .bodyMismatch(.sha256): self.init(.wrongSignedDigest)
        case .bodyMismatch(.md5), .bodyMismatch(.crc32), .bodyMismatch(.crc32c):
            self.init(.wrongDigest)
        case .bodyMismatch(.checksum):
            // Nextcloud's sync clients retry the upload when they receive exactly this message.
            self.init(
                .wrongDigest,
                "The computed checksum does not match the one received from the client.")
        case .bodyIncomplete: self.init(.incompleteBody)
        case .bodyTooLarge(let limitBytes): self = .tooLarge(limitBytes: limitBytes)
        case .exceedsLimit(let reason):
            self.init(.invalidRequest, "The request exceeds a limit: \(reason)")
        case .unavailable(let reason): self.init(.unavailable, cause: reason)
        case .overloaded: self.init(.overloaded)
        case .upgradeRequired(let version):
            self.init(
                .notImplemented,
                "This needs cluster version \(version). Ask the operator to confirm the upgrade")
        case .quotaExceeded: self.init(.quotaExceeded)
        case .itemQuotaExceeded(let message): self.init(.quotaExceeded, message)
        case .diskFull(let reason): self.init(.diskFull, cause: reason)
        case .unreadable(let reason): self.init(.unavailable, cause: reason)
        // Never 412 or 409: the write may have been applied.
        case .outcomeUnknown(let reason): self.init(.internalError, cause: reason)
        case .broken(let reason): self.init(.internalError, cause: reason)
        }
    }

    package init(of error: BodyError) {
        switch error {
        case .truncated: self.init(.incompleteBody)
        case .malformed(let reason): self.init(.invalidRequest, cause: reason)
        case .tooSlow: self.init(.bodyTooSlow)
        // The connection is gone, so this only reaches the log.
        case .connection(let reason): self.init(.bodyTooSlow, cause: reason)
        case .revoked(let denial): self.init(denial, "Access was revoked during the upload")
        }
    }

    /// 400, for a body or a part of it that exceeds a limit.
    package static func tooLarge(_ what: String = "request's body", limitBytes: UInt64) -> Refusal {
        var refusal = Refusal(
            .bodyTooLarge, "This \(what) can have at most \(limitBytes) bytes. Send less at once")
        refusal.details = [Detail("MaxSizeAllowed", "\(limitBytes)")]
        return refusal
    }

    /// 415, for an upload to a drive that has a `Content-Encoding` (RFC 9110 §15.5.16).
    package static let encodedContent = Refusal(
        .invalidRequest, status: .unsupportedMediaType,
        "This request can't have that Content-Encoding. Send the body uncompressed")
}

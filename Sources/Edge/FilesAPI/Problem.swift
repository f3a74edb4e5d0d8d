import Catalog
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import ObjectAccess

/// Why a request failed, as a problem document (RFC 9457).
struct Problem: Error, Equatable {
    let status: Status
    /// A word for programs: the last part of `type`. It never changes.
    let kind: String
    /// What happened, to what, and what to do.
    let detail: String
    /// The field of the request that is wrong.
    var field: String?
    /// What the log and the response's fields take from it.
    private(set) var refusal: Refusal

    init(_ status: Status, _ kind: String, _ detail: String, field: String? = nil) {
        self.status = status
        self.kind = kind
        self.detail = detail
        self.field = field
        self.refusal = Refusal(.ofProtocol, status: status, detail)
    }

    init(_ refusal: Refusal) {
        self.status = refusal.status
        self.kind = Self.kind(of: refusal)
        self.detail = refusal.message
        self.refusal = refusal
    }

    init(_ error: DriveError) {
        switch error {
        case .refused(let refusal): self.init(refusal)
        case .access(let error): self.init(Refusal(of: error))
        }
    }

    init(_ error: AccountError) {
        switch error {
        case .forbidden: self.init(.forbidden, "forbidden", error.description)
        case .noSuchUser: self.init(.notFound, "no-such-user", error.description)
        case .noSuchKey: self.init(.notFound, "no-such-key", error.description)
        case .nameTaken, .nameReserved:
            self.init(.conflict, "name-taken", error.description, field: "username")
        case .lastAdministrator:
            self.init(.conflict, "last-administrator", error.description)
        case .noSuchTeam: self.init(.notFound, "no-such-team", error.description)
        case .noSuchDrive: self.init(.notFound, "no-such-drive", error.description)
        case .driveNameTaken:
            self.init(.conflict, "name-taken", error.description, field: "name")
        case .tooManyMembers: self.init(.conflict, "too-many", error.description)
        case .wrongCode: self.init(.badRequest, "wrong-code", error.description, field: "code")
        case .heirIsSame: self.init(.badRequest, "invalid", error.description, field: "heir")
        case .badPassword:
            self.init(.badRequest, "invalid", error.description, field: "password")
        case .invitationEnded: self.init(.gone, "invitation-ended", error.description)
        case .tooManyKeys: self.init(.conflict, "too-many", error.description)
        case .masterKeyChanges:
            self.init(Refusal(.unavailable, error.description))
        case .cluster(let error): self.init(Refusal(of: error))
        }
    }

    private init(_ refusal: DriveRefusal) {
        switch refusal {
        // Strangers get the same answer for a drive that there is.
        case .noSuchDrive, .noSuchItem:
            self.init(
                .notFound, "no-such-file",
                "There is no such file, folder or drive, or you can't see it")
        case .wrongKind:
            self.init(
                .conflict, "wrong-kind",
                "The path leads through a file, or names a folder where a file is needed")
        case .nameTaken:
            self.init(
                .conflict, "name-taken",
                "The folder has a file or folder of this name already. Choose another name")
        case .changed:
            self.init(
                .preconditionFailed, "changed",
                "The file was changed since. Read it again before you write it")
        case .tooDeep:
            self.init(
                .conflict, "too-deep",
                "Folders can be at most \(CatalogLimits.itemDepth) levels deep")
        case .insideItself:
            self.init(.conflict, "inside-itself", "A folder can't be moved into itself")
        case .quotaExceeded:
            self.init(
                .insufficientStorage, "quota-exceeded",
                "The drive has no room for this. Delete files, or ask an administrator for more")
        case .isRoot:
            self.init(.conflict, "is-drive", "A drive itself can't be moved or deleted")
        case .notDeleted:
            self.init(
                .conflict, "not-deleted",
                "Only what is in the trash can be deleted for good. Delete the file first")
        case .noSuchUpload:
            self.init(
                .notFound, "no-such-upload",
                "There is no such upload, or it has ended. Send the file again")
        case .folderGone:
            self.init(
                .conflict, "folder-gone",
                "The folder was deleted since the upload began. Complete the upload with another path",
                field: "path")
        case .forbidden:
            self.init(
                .forbidden, "forbidden",
                "Your role doesn't allow this. Ask the user who shared it with you")
        case .isOwner:
            self.init(.conflict, "is-owner", "The drive belongs to this user already")
        case .trashFull:
            self.init(
                .insufficientStorage, "trash-full",
                "The trash and old versions have filled their space. Empty the trash or delete old versions"
            )
        case .limitReached:
            self.init(
                .conflict, "too-many",
                "This is shared with too many users, or by too many links. End some of them first")
        }
    }

    private static func kind(of refusal: Refusal) -> String {
        switch refusal.kind {
        case .malformedTarget, .invalidRequest, .invalidArgument, .invalidBucketName: "invalid"
        case .invalidDigest, .wrongDigest, .wrongSignedDigest: "wrong-digest"
        case .incompleteBody, .missingLength, .bodyTooSlow: "incomplete-body"
        case .bodyTooLarge, .metadataTooLarge: "too-large"
        case .forbidden, .forbiddenOrigin, .wrongSignature: "forbidden"
        case .noSuchBucket, .noSuchKey, .noSuchVersion, .noSuchUpload, .noSuchPart: "not-found"
        case .methodNotAllowed: "method-not-allowed"
        case .bucketTaken, .bucketNotEmpty: "conflict"
        case .preconditionFailed: "changed"
        case .unsatisfiableRange: "unsatisfiable-range"
        case .internalError: "internal"
        case .notImplemented: "not-implemented"
        case .unavailable, .overloaded: "unavailable"
        case .quotaExceeded: "quota-exceeded"
        case .diskFull: "disk-full"
        case .ofProtocol: refusal.status == .tooManyRequests ? "too-many-attempts" : "refused"
        }
    }

    func document(_ id: RequestID) -> [UInt8] { self.value(id).line }

    func value(_ id: RequestID) -> JSONValue {
        var members: [JSONValue.Member] = [
            Member("type", .text("https://holdfast.invalid/problems/\(self.kind)")),
            Member("title", .text("\(self.status.phrase)")),
            Member("status", .integer(self.status.rawValue)),
            Member("detail", .text(self.detail)),
            Member("request_id", .text(id.text)),
        ]
        if let field { members.append(Member("field", .text(field))) }
        return .object(members)
    }
}

extension Problem {
    static func invalid(_ field: String, _ detail: String) -> Problem {
        Problem(.badRequest, "invalid", detail, field: field)
    }

    static let notSignedIn = Problem(
        .unauthorized, "not-signed-in",
        "Sign in: POST /v1/sessions returns a token for the field Authorization: Bearer TOKEN")
}

/// Runs a call on drives, with its faults as problems.
func mappingErrors<Value>(
    _ call: () async throws(DriveError) -> Value
) async throws(Problem) -> Value {
    do throws(DriveError) { return try await call() } catch { throw Problem(error) }
}

/// Runs a call on buckets, with its faults as problems.
func mappingErrors<Value>(
    _ call: () async throws(AccessError) -> Value
) async throws(Problem) -> Value {
    do throws(AccessError) { return try await call() } catch {
        throw Problem(DriveError.access(error))
    }
}

/// Runs a call on accounts, with its faults as problems.
func mappingErrors<Value>(
    _ call: () async throws(AccountError) -> Value
) async throws(Problem) -> Value {
    do throws(AccountError) { return try await call() } catch { throw Problem(error) }
}

/// Runs a call of the gateway, with its refusals as problems.
func mappingErrors<Value>(
    _ call: () async throws(Refusal) -> Value
) async throws(Problem) -> Value {
    do throws(Refusal) { return try await call() } catch { throw Problem(error) }
}

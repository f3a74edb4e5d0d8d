import Catalog
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import ObjectAccess

/// Why a request failed, as WebDAV says it: a status, and a word for programs where RFC 4918 §16 has one.
package struct DAVProblem: Error, Equatable {
    package let status: Status
    /// What happened, to what, and what to do.
    let message: String
    /// The element of RFC 4918 §16 that names the broken condition.
    var condition: String?
    private(set) var refusal: Refusal

    init(_ status: Status, _ message: String, condition: String? = nil) {
        self.status = status
        self.message = message
        self.condition = condition
        self.refusal = Refusal(.ofProtocol, status: status, message)
    }

    init(_ refusal: Refusal) {
        self.status = refusal.status
        self.message = refusal.message
        self.refusal = refusal
    }

    init(_ error: DriveError) {
        switch error {
        case .refused(let refusal): self.init(refusal)
        case .access(let error): self.init(Refusal(of: error))
        }
    }

    init(_ refusal: DriveRefusal) {
        switch refusal {
        case .noSuchDrive, .noSuchItem, .noSuchUpload:
            self.init(.notFound, "There is no such file or folder, or you can't see it")
        case .wrongKind: self.init(.conflict, "The path leads through a file")
        case .nameTaken:
            self.init(.methodNotAllowed, "The folder has a file or folder of this name already")
        case .changed: self.init(.preconditionFailed, "The file was changed since you read it")
        case .tooDeep:
            self.init(
                .forbidden, "Folders can be at most \(CatalogLimits.itemDepth) levels deep")
        case .insideItself: self.init(.forbidden, "A folder can't be put into itself")
        case .quotaExceeded:
            self.init(
                .insufficientStorage, "The drive has no room for this. Delete files first",
                condition: "quota-not-exceeded")
        case .trashFull:
            self.init(
                .insufficientStorage,
                "The trash and old versions have filled their space. Empty the trash or delete "
                    + "old versions", condition: "quota-not-exceeded")
        case .isRoot: self.init(.forbidden, "A drive itself can't be moved or deleted")
        case .forbidden, .isOwner, .notDeleted:
            self.init(
                .forbidden, "This needs a role that you don't have. Ask who shared it with you")
        case .folderGone: self.init(.conflict, "The folder was deleted meanwhile")
        case .limitReached: self.init(.conflict, "There are too many of these already")
        }
    }

    static let notSignedIn = DAVProblem(
        .unauthorized,
        "Sign in with your username, and your password or the token of a session")
    package static let notFound = DAVProblem(DriveRefusal.noSuchItem)
    /// Such requests are logged (`UnknownCalls`).
    package static let noSuchCall = DAVProblem(.notFound, "This server has no such call")
    /// For a new item whose folder is missing (RFC 4918 §9.3.1, §9.7.1, §9.8.5).
    static let noFolder = DAVProblem(
        .conflict, "The folder that this should be in does not exist. Make it first")
    static let failed = DAVProblem(.preconditionFailed, "A condition of the request does not hold")
    /// For sync clients, which forget an item after a 404. It may have moved with a folder, and still be there.
    static let moved = DAVProblem(
        .preconditionFailed, "Somebody has moved or deleted it. Sync again")
    static let locked = DAVProblem(
        .locked, "Somebody has locked this. Try again when they have finished",
        condition: "lock-token-submitted")
    static func malformed(_ message: String) -> DAVProblem { DAVProblem(.badRequest, message) }

    var document: [UInt8] {
        // Sync clients show the text of `s:message`.
        let text =
            "<?xml version=\"1.0\" encoding=\"utf-8\"?>\n<d:error xmlns:d=\"DAV:\" "
            + "xmlns:s=\"http://sabredav.org/ns\">"
            + (self.condition.map { "<d:\($0)/>" } ?? "")
            + "<s:message>\(self.message.escapedForXML)</s:message></d:error>\n"
        return Array(text.utf8)
    }
}

/// Runs a call on drives, with its faults as problems.
func mappingErrors<Value>(
    _ call: () async throws(DriveError) -> Value
) async throws(DAVProblem) -> Value {
    do throws(DriveError) { return try await call() } catch { throw DAVProblem(error) }
}

/// Runs a call of the gateway, with its refusals as problems.
func mappingErrors<Value>(
    _ call: () async throws(Refusal) -> Value
) async throws(DAVProblem) -> Value {
    do throws(Refusal) { return try await call() } catch { throw DAVProblem(error) }
}

/// Runs a call on the bytes of files, with its faults as problems.
func mappingErrors<Value>(
    _ call: () async throws(AccessError) -> Value
) async throws(DAVProblem) -> Value {
    do throws(AccessError) { return try await call() } catch {
        throw DAVProblem(Refusal(of: error))
    }
}

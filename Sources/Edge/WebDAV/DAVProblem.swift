import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess

/// A WebDAV error response: a status, a message, and optionally a condition code.
package struct DAVProblem: RefusalConvertible, Equatable {
    /// The name of the failed precondition's element (RFC 4918 §16).
    var condition: String?
    package private(set) var refusal: Refusal

    package var status: Status { self.refusal.status }
    package var message: String { self.refusal.message }

    package init(_ status: Status, _ message: String, condition: String? = nil) {
        self.condition = condition
        self.refusal = Refusal(.protocolSpecific, status: status, message)
    }

    /// Creates a 403.
    package init(_ denial: Denial, _ message: String, condition: String? = nil) {
        self.condition = condition
        self.refusal = Refusal.unsupported(message).because(denial)
    }

    package init(_ refusal: Refusal) { self.refusal = refusal }

    /// Returns the same response, with this rule behind it.
    package func because(_ denial: Denial) -> DAVProblem {
        var problem = self
        problem.refusal = self.refusal.because(denial)
        return problem
    }

    /// Converts whatever a handler throws. Do that before inspecting an error's status.
    package init(of error: any Error) {
        switch error {
        case let problem as DAVProblem: self = problem
        case let reason as DriveRefusal: self.init(reason)
        default: self.init(Refusal(of: error))
        }
    }

    /// Uses the shared conversion, except where WebDAV prescribes another status.
    package init(_ reason: DriveRefusal) {
        // Callers compare with `notFound`, so everything that is missing must be equal to it.
        var refusal = Refusal(of: reason == .noSuchUpload ? .noSuchItem : reason)
        if reason == .nameTaken { refusal.status = .methodNotAllowed }
        if [.tooDeep, .insideItself, .isRoot, .isOwner, .notDeleted].contains(reason) {
            refusal.status = .forbidden
            refusal = refusal.because(.unsupported)
        }
        self.init(refusal)
        if refusal.status == .insufficientStorage { self.condition = "quota-not-exceeded" }
        if reason == .locked { self.condition = "lock-token-submitted" }
        if reason == .noSuchLock { self.condition = "lock-token-matches-request-uri" }
    }

    package static let notSignedIn = DAVProblem(
        .unauthenticated(
            .noCredential, "Sign in with your username and your password or an app password"))
    package static let notFound = DAVProblem(DriveRefusal.noSuchItem)
    /// The path names another user than the one who has signed in.
    package static let otherUser = DAVProblem.notFound.because(.notOwn("collection"))
    /// `NextcloudAPI` logs the requests that fail with this error.
    package static let unknownEndpoint = DAVProblem(.notFound, "Unknown endpoint")
    /// The parent of a new item is missing (RFC 4918 §9.3.1, §9.7.1, §9.8.5).
    package static let noFolder = DAVProblem(
        .conflict, "The parent folder doesn't exist. Create it first"
    ).because(.invisibleItem)
    package static let failed = DAVProblem(
        .preconditionFailed, "A precondition of the request failed")
    /// Replaces 404 for desktop clients, which would forget an item that may only have moved with
    /// its folder.
    static let moved = DAVProblem(.preconditionFailed, "The item was moved or deleted. Sync again")
        .because(.invisibleItem)
    package static func malformed(_ message: String) -> DAVProblem {
        DAVProblem(.badRequest, message)
    }

    var document: [UInt8] {
        let prefixes: XMLWriter.Prefixes = ["d": "DAV:", "s": "http://sabredav.org/ns"]
        return XMLWriter.document("d:error", prefixes: prefixes) { xml in
            if let condition { xml.element(.dav(condition)) { _ in } }
            // Sync clients show this text.
            xml.element("s:message", self.message)
        }
    }
}

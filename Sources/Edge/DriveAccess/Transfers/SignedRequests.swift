import Catalog
import Cryptography
import IORuntime
import ObjectAccess
import Primitives

/// Signs URLs for requests to a drive, so that a client can delegate them without sharing its
/// session token.
///
/// Any edge can verify a signature with the drive's key. A signed URL names the session that
/// requested it and acts as that session: it has the same scope, and is suspended and revoked with
/// it.
///
/// Methods throw a `DriveError` if the drive's key can't be read.
package struct SignedRequests: Sendable {
    /// The lifetime of a download URL.
    package static let readLifetime: Duration = .seconds(300)
    /// The lifetime of a chunk URL, which equals an upload's idle timeout.
    package static let uploadLifetime: Duration = .seconds(7 * 86_400)

    private static let purpose = "signed requests"
    private static let mark = "&signature="

    private let drives: DriveAccess

    package init(_ drives: DriveAccess) { self.drives = drives }

    /// Returns the path and query of a signed URL.
    ///
    /// - Parameters:
    ///   - path: The percent-encoded path.
    ///   - query: The query without a question mark. It may be empty.
    ///   - drive: The drive that the path addresses.
    package func sign(
        _ method: String, _ path: String, query: String = "", in drive: BucketName,
        for session: UserSession, lifetime: Duration, deadline: Instant
    ) async throws(DriveError) -> String {
        let end = (self.drives.environment.wallClock + lifetime).seconds
        let id = Base64.encodeForURL(session.token.sha256)
        let terms = "user=\(session.user)&session=\(id)&until=\(end)"
        let target = "\(path)?\(query.isEmpty ? terms : "\(query)&\(terms)")"
        let proof = try await self.proof(of: "\(method) \(target)", in: drive, deadline)
        return target + Self.mark + Base64.encodeForURL(proof)
    }

    /// Verifies a signed URL. The caller must still check that its session is valid.
    ///
    /// - Parameter drive: Returns the drive that the request addresses when this user sends it, or
    ///   `nil` if the endpoint doesn't accept signed URLs. Only that drive's key is accepted.
    /// - Returns: The session that the URL names, or `nil` if the URL is unsigned, expired or
    ///   forged.
    package func session(
        signing method: String, _ target: String, deadline: Instant,
        drive: (UserName) -> BucketName?
    ) async throws(DriveError) -> (user: UserName, token: TokenHash)? {
        guard let place = target.lastIndex(of: "&"), target[place...].hasPrefix(Self.mark) else {
            return nil
        }
        let text = target[..<place]
        guard
            let proof = Base64.decodeForURL(String(target[place...].dropFirst(Self.mark.count))),
            let query = text.split(separator: "?", maxSplits: 1).dropFirst().first
        else { return nil }
        // The signer appends its parameters, so the last occurrence counts.
        func parameter(_ name: String) -> String? {
            query.split(separator: "&").last { $0.hasPrefix(name + "=") }
                .map { String($0.dropFirst(name.utf8.count + 1)) }
        }
        guard let user = parameter("user").flatMap({ UserName($0) }), let drive = drive(user),
            let id = parameter("session").flatMap({ Base64.decodeForURL($0) }),
            let token = TokenHash(sha256: id),
            let end = parameter("until").flatMap({ Int64($0) }),
            end > self.drives.environment.wallClock.seconds
        else { return nil }
        do throws(DriveError) {
            let expected = try await self.proof(of: "\(method) \(text)", in: drive, deadline)
            return ConstantTime.equal(proof, expected) ? (user, token) : nil
        } catch {
            if case .refused = error { return nil }
            throw error
        }
    }

    private func proof(
        of text: String, in drive: BucketName, _ deadline: Instant
    ) async throws(DriveError) -> [UInt8] {
        try await self.drives.open(drive, deadline: deadline)
            .proof(of: Array(text.utf8), for: Self.purpose)
    }
}

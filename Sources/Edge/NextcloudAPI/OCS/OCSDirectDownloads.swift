import Catalog
import DriveAccess
import Formats
import Gateway
import Primitives
import Signing
import WebDAV

/// Creates download URLs for the mobile apps' media players, which send no credentials.
enum OCSDirectDownloads {
    /// A player requests the same URL for every seek, so it must outlast a film.
    private static let lifetime: Duration = .seconds(4 * 3_600)
    /// The lifetime if the `LinkRules` forbid the usual one. Another edge's clock may be behind.
    private static let restrictedLifetime: Duration = LinkRules.maxTransferTime - .seconds(30)

    /// Signs a URL for the current version of the file `fileId`. It ends with the session.
    /// `expirationTime` can only shorten its lifetime.
    static func call(_ request: DAVRequest, _ urls: DriveURLs) async throws -> JSONValue {
        let form = try await RequestParameters(request.exchange)
        guard let number = form["fileId"].flatMap({ UInt64($0) }) else {
            throw DAVProblem.malformed("fileId must be a number")
        }
        let item = try await request.item(ofSyncID: number)
        guard let found = try await request.find(ItemPath(from: item.number), in: item.drive) else {
            throw DAVProblem.notFound
        }
        guard let file = found.item.file else { throw DAVProblem.malformed("This is a folder") }
        let rules = try await request.drive(item.drive).linkRules()
        let isRestricted = rules.violation(byURLFor: Self.lifetime) != nil
        var lifetime = isRestricted ? Self.restrictedLifetime : Self.lifetime
        if let text = form["expirationTime"] {
            guard let seconds = Int(text), seconds > 0 else {
                throw DAVProblem.malformed("expirationTime must be a positive number of seconds")
            }
            lifetime = min(lifetime, Duration.seconds(seconds))
        }
        let end = request.drives.clusterTime + lifetime
        let path = DriveURLs.path(of: item.number, file.head.version, in: item.drive)
        let signed = try await urls.sign(
            [DriveURLs.Target(path)], DriveURLs.Options(.read, expirySeconds: end.seconds),
            for: request.signedIn, deadline: request.deadline)
        return ["url": .text(request.exchange.url(of: signed[0]))]
    }
}

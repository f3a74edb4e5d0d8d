import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// A request for one of the URLs that `POST /v1/download-urls` signs: `/f/DRIVE:ID/VERSION`, or a
/// thumbnail at `/f/DRIVE:ID/VERSION/thumbnail/SIZE`.
struct DriveDownload: DriveRequest {
    let exchange: APIExchange
    let drives: DriveAccess
    let subject: Subject

    /// - Parameter rawPath: The path after `/f/`.
    static func find(
        _ rawPath: ArraySlice<UInt8>, _ exchange: APIExchange, _ gateway: Gateway
    ) async throws -> Download? {
        if await CrossOriginRule.allowAnyOrigin(exchange) { return nil }
        let url = try await gateway.authorizeDriveURL(of: exchange)
        let request = Self(exchange: exchange, drives: url.drives, subject: url.holder.subject)
        // The signature covers the method and the path, so only the cluster has chosen them.
        let words = (PercentCoding.decodeText(rawPath) ?? "").splitBytes(separator: "/")
            .map(String.init)
        guard words.count >= 2, let file = DriveItem(id: words[0]),
            let version = UInt128(words[1], radix: 16).map({ VersionID(rawValue: $0) })
        else { throw Refusal.notSignedIn }
        let path = ItemPath(from: file.number)
        if words.count == 4, let size = ThumbnailSize(name: words[3]) {
            return try await FileResponse.thumbnail(
                of: path, size, version: version, in: file.drive, for: request)
        }
        let found = try await request.drive(file.drive).find(
            path, version: version, withBytes: true)
        guard found.located.isPresent else { throw DriveRefusal.noSuchItem }
        return try FileResponse.download(
            found, in: file.drive, for: request, isDownload: request.isDownload(),
            mayCompress: true,
            publicMaxAge: url.holder.publicMaxAge)
    }

    /// Reads the parameter `download`. Proxies and media players may add others, which are ignored.
    private func isDownload() throws -> Bool {
        let values = QueryParameter.split(self.exchange.head.query ?? [])
            .filter { PercentCoding.decodeForm($0.name) == Array("download".utf8) }
            .map { String(repairing: PercentCoding.decodeForm($0.value ?? []) ?? []) }
        switch values {
        case [], ["false"]: return false
        case ["true"]: return true
        default: throw Refusal.invalid("download", "download must be true or false, once")
        }
    }
}

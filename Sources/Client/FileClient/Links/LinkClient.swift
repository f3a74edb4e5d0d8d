import Cryptography
import Formats
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import Signing

/// Creates, checks and revokes links.
package struct LinkClient: Sendable {
    let edges: EdgeClient
    let environment: any Environment
    /// Requests at a time.
    let jobs: Int

    /// Asks an edge for a link. The edge asks a meta node to sign it.
    package func create(_ wanted: LinkTerms) async throws(FileClientError) -> SignedLink {
        let isFolder = wanted.scope == .prefix
        var request = EdgeRequest(
            .post, prefix: "/f/",
            isFolder ? wanted.path.with(key: wanted.path.folderPrefix) : wanted.path,
            query: wanted.query)
        // A whole bucket ends in a slash, like any folder.
        if isFolder, wanted.path.isBucket { request.rawPath.append(.slash) }
        let answer = try await self.edges.fetch(request)
        let document = JSONValue(answer.body)
        guard let target = document?["path"]?.text, let expires = document?["expires"]?.text,
            target.utf8.first == .slash
        else { throw .malformedAnswer(subject: wanted.path.description) }
        return SignedLink(edge: answer.edge, target: target, expires: expires)
    }

    /// Links to objects with the keys `path.key` and eight digits, from 00000000 on, in order.
    package func create(
        _ wanted: LinkTerms, count: Int
    ) async throws(FileClientError) -> [SignedLink] {
        var links: [SignedLink] = []
        for start in stride(from: 0, to: count, by: self.jobs) {
            let numbers = start..<min(count, start + self.jobs)
            let made = await withTaskGroup(
                of: (Int, Result<SignedLink, FileClientError>).self
            ) { group in
                for number in numbers {
                    var numbered = wanted
                    numbered.path = wanted.path.with(
                        key: wanted.path.key + Self.eightDigits(number))
                    let request = numbered
                    group.addTask { (number, await self.linkResult(request)) }
                }
                var made: [(Int, Result<SignedLink, FileClientError>)] = []
                for await link in group { made.append(link) }
                return made.sorted { $0.0 < $1.0 }
            }
            for (_, result) in made { links.append(try result.get()) }
        }
        return links
    }

    private func linkResult(_ request: LinkTerms) async -> Result<SignedLink, FileClientError> {
        do throws(FileClientError) { return .success(try await self.create(request)) } catch {
            return .failure(error)
        }
    }

    private static func eightDigits(_ number: Int) -> String {
        let digits = String(number)
        return String(repeating: "0", count: max(0, 8 - digits.utf8.count)) + digits
    }

    /// Revokes a link. Only the bucket's owner may do this. A second later no edge accepts the
    /// link.
    package func revoke(_ url: LinkURL) async throws(FileClientError) {
        _ = try await self.edges.fetch(Self.request(about: url, ("revoke", "link")))
    }

    /// Asks an edge whether a link is valid for this machine.
    package func standing(of url: LinkURL) async throws(FileClientError) -> LinkStanding {
        var request = Self.request(about: url, ("check", "link"))
        request.acceptedRefusals = [.forbidden]
        let answer = try await self.edges.fetch(request)
        guard answer.head.status == .forbidden else { return .holds }
        return .refused(EdgeRefusal(status: .forbidden, body: answer.body).message)
    }

    /// Whether a new link finds its object. True as well if this machine may not use the link.
    package func hasTarget(_ link: SignedLink) async throws(FileClientError) -> Bool {
        let url: LinkURL
        do throws(LinkURL.Failure) { url = try LinkURL(link.target) } catch {
            throw .malformedAnswer(subject: link.target)
        }
        var request = EdgeRequest(.head, RemotePath(bucket: url.target))
        request.rawPath = Array("/f/".utf8) + url.rawPath
        request.query = url.link.parameters
        request.acceptedRefusals = [.notFound, .forbidden]
        return try await self.edges.fetch(request).head.status != .notFound
    }

    private static func request(about url: LinkURL, _ call: (String, String)) -> EdgeRequest {
        var request = EdgeRequest(.post, prefix: "/f/", RemotePath(bucket: url.target))
        request.rawPath = Array("/f/".utf8) + url.rawPath
        request.query = [call] + url.link.parameters
        return request
    }

    /// Revokes every link into a bucket that was made so far.
    package func revokeAll(into bucket: String) async throws(FileClientError) {
        _ = try await self.edges.fetch(
            EdgeRequest(
                .post, prefix: "/f/", RemotePath(bucket: bucket), query: [("revoke", "all")]))
    }

    /// Revokes a signed URL and all others with the same terms. Only the bucket's owner may do
    /// this.
    package func revoke(_ url: CloudFrontURL) async throws(FileClientError) {
        let number = url.claim.number(
            for: url.request(now: self.environment.wallClock), sha256: SHA256.hash)
        var request = EdgeRequest(.post, prefix: "/f/", RemotePath(bucket: ""))
        request.rawPath += PercentCoding.encode(url.target.utf8, keepingSlashes: true)
        request.subject = url.target
        request.query = [
            ("revoke", "signed"), ("number", String(number, radix: 16)),
            ("until", "\(url.policy.expirySeconds)"),
        ]
        _ = try await self.edges.fetch(request)
    }

    /// Opens a signed URL to find out whether it works.
    package func standing(of url: CloudFrontURL) async throws(FileClientError) -> LinkStanding {
        let request: OutgoingRequest
        do throws(HeaderError) { request = try url.firstByte() } catch {
            throw .unsendable(subject: url.target)
        }
        let answer: (status: Status, body: [UInt8])
        do throws(HTTPClientError) {
            let response = try await self.edges.exchange(request, with: url.edge)
            answer = (
                response.head.status,
                try await response.collect(limit: TransferBounds.smallAnswerBytes)
            )
        } catch {
            throw .noEdgeAnswered(
                subject: url.target, edge: url.edge,
                last: try EdgeFailure(error, at: url.edge, subject: url.target), reason: nil,
                attempts: 1)
        }
        let refusal = EdgeRefusal(status: answer.status, body: answer.body)
        switch answer.status {
        case .forbidden: return .refused(refusal.message)
        // The object is empty or does not exist, but the URL itself works.
        case .rangeNotSatisfiable, .notFound: return .holds
        case let status where status.isSuccess: return .holds
        default: throw .refused(refusal, subject: url.target)
        }
    }
}

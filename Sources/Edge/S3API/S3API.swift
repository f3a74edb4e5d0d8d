// S3API serves buckets over the Amazon S3 REST API.
//
// Start with `S3API`, which authenticates a request, and `Routes.swift`, which maps it to an
// operation. Operations take an `S3Request`, call an `ObjectStore`, and throw `S3Refusal`.
// `ops/reference/s3-compatibility.md` lists what is supported.

import DriveAccess
import Gateway
import HTTPSyntax

/// The S3 API of an edge (Amazon S3 API Reference).
package struct S3API: EdgeAPI {
    package static var bucketNameOffset: Int? { 1 }
    package static func handles(_ head: RequestHead) -> Bool { true }

    private let drives: DriveAccess
    private let authority: Authority
    private let authenticator: RequestAuthenticator
    private let users: UserAuthenticator
    private let region: String

    /// Creates the API.
    ///
    /// - Parameter region: The region name to report to clients.
    package init(
        drives: DriveAccess, authenticator: RequestAuthenticator, users: UserAuthenticator,
        region: String
    ) {
        self.drives = drives
        self.authority = Authority(drives.objects)
        self.authenticator = authenticator
        self.users = users
        self.region = region
    }

    /// Serves one request. All checks that need only the headers precede reading the body, so a
    /// client that waits for `100 Continue` gets the error instead.
    package func respond(to exchange: APIExchange) async throws {
        if PostObjectOperation.isForm(exchange.head),
            !exchange.head.headers.contains("authorization")
        {
            return try await PostObjectOperation.post(
                exchange, self.drives, self.authority, self.authenticator)
        }
        if S3Call.isBucketPath(exchange.path), exchange.head.method == .head {
            // Most clients look up the region before they sign anything.
            exchange.extendHeaders { $0.addChecked("x-amz-bucket-region", self.region) }
        }
        // Authenticate first, to reveal nothing to a client without a valid signature.
        let requester = try await self.authenticate(exchange)
        let query = try S3Query(exchange.head.query, isPresigned: requester.isPresigned)
        let call = try S3Call(exchange.head.method, path: exchange.path, query: query)
        let request = S3Request(
            exchange: exchange, query: query, requester: requester,
            stores: ObjectStores(self.drives, for: requester.principal, exchange),
            authority: self.authority, region: self.region)
        try await call.perform(request)
    }

    private func authenticate(_ exchange: APIExchange) async throws -> Requester {
        if let user = try await self.users.requester(exchange) { return user }
        return try await self.authenticator.authenticate(exchange)
    }

    /// Sends an error response in S3's XML format.
    package func refuse(_ error: any Error, _ exchange: APIExchange) async {
        let refusal = S3Refusal(of: error)
        await exchange.refuse(refusal.refusal, contentType: "application/xml") {
            refusal.document(resource: exchange.path, id: exchange.id)
        }
    }
}

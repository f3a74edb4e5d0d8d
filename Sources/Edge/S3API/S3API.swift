// S3API serves buckets over the Amazon S3 REST API.
//
// Start with `S3API`, which authenticates a request, and `Routes.swift`, which maps it to an
// operation. Operations take an `S3Request`, call an `ObjectStore`, and throw `S3Refusal`.
// `ops/reference/s3-compatibility.md` lists what is supported.

import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import ObjectAccess
import Signing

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
            return try await PostObjectOperation.post(exchange, self.authenticator) {
                try self.request(exchange, of: $0)
            }
        }
        if S3Call.isBucketPath(exchange.path), exchange.head.method == .head {
            // Most clients look up the region before they sign anything.
            exchange.extendHeaders { $0.addChecked("x-amz-bucket-region", self.region) }
        }
        if exchange.head.isUnsigned { return try await self.respond(toAnonymous: exchange) }
        // Authenticate first, to reveal nothing to a client without a valid signature.
        let requester = try await self.authenticate(exchange)
        let request = try self.request(exchange, of: requester.principal, signed: requester)
        let call = try S3Call(exchange.head.method, path: exchange.path, query: request.query)
        // Otherwise whoever has a URL for an upload could append `legal-hold` to it.
        let isSigV2 = requester.principal.presignedUntil != nil && !requester.isPresigned
        if isSigV2, call.route.subresource != "",
            !SigV2Claim.signedParameters.contains(call.route.subresource)
        {
            throw S3Refusal(.forbidden, "\(call.route.name) requires Signature Version 4")
        }
        try await call.perform(request)
    }

    /// Refuses all requests alike until one is authorized, since drives are named after users.
    private func respond(toAnonymous exchange: APIExchange) async throws {
        var request: S3Request?
        do {
            let new = try self.request(exchange, of: nil)
            request = new
            let call = try S3Call(exchange.head.method, path: exchange.path, query: new.query)
            // Cache nodes never list.
            guard exchange.cacheNode == nil || call.route.action == .getObject else {
                throw AccessError.forbidden
            }
            try await call.perform(new)
        } catch  where request?.permission == nil && !Refusal(of: error).status.isTransient {
            exchange.referToEdge()
            throw AccessError.forbidden
        }
    }

    private func request(
        _ exchange: APIExchange, of principal: Principal?, signed: Requester? = nil
    ) throws -> S3Request {
        S3Request(
            exchange: exchange,
            query: try S3Query(exchange.head.query, isPresigned: signed?.isPresigned ?? false),
            principal: principal, signature: signed,
            stores: ObjectStores(self.drives, for: principal, exchange), authority: self.authority,
            directory: self.users.directory, region: self.region)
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

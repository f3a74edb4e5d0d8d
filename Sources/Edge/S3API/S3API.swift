import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// Answers S3's protocol (Amazon S3 API Reference). `Routes.swift` lists its operations.
package struct S3API: Sendable {
    private let access: ObjectAccess
    private let authority: Authority
    private let authenticator: RequestAuthenticator
    private let users: UserAuthenticator
    private let region: String

    /// - Parameter region: the cluster's region, as clients see it.
    package init(
        access: ObjectAccess, authenticator: RequestAuthenticator, users: UserAuthenticator,
        region: String
    ) {
        self.access = access
        self.authority = Authority(access)
        self.authenticator = authenticator
        self.users = users
        self.region = region
    }

    /// Answers one request. It decides everything that it can from the head before it reads the
    /// body, so that a client that waits for `100 Continue` gets the final answer.
    package func respond(to exchange: APIExchange) async {
        do throws(S3Refusal) {
            if PostObjectOperation.isForm(exchange.head),
                !exchange.head.headers.contains("authorization")
            {
                return try await PostObjectOperation.post(
                    exchange, self.access, self.authority, self.authenticator)
            }
            if S3Call.isOfBucket(exchange.path), exchange.head.method == .head {
                // Most clients look for the region before they sign anything.
                exchange.extendHeaders { $0.addChecked("x-amz-bucket-region", self.region) }
            }
            // First, so that a client without a valid signature learns nothing else.
            let requester = try await self.authenticate(exchange)
            let query = try S3Query(exchange.head.query, isPresigned: requester.isPresigned)
            let call = try S3Call(exchange.head.method, path: exchange.path, query: query)
            let request = S3Request(
                exchange: exchange, query: query, requester: requester,
                access: ObjectAccess(self.access, for: requester.principal, exchange),
                authority: self.authority, region: self.region)
            try await call.answer(request)
        } catch {
            await self.refuse(error, exchange)
        }
    }

    private func authenticate(_ exchange: APIExchange) async throws(S3Refusal) -> Requester {
        do throws(Refusal) {
            if let user = try await self.users.requester(exchange) { return user }
            return try await self.authenticator.authenticate(exchange)
        } catch { throw S3Refusal(error) }
    }

    /// Answers with a refusal, as S3 writes it.
    package func refuse(_ refusal: Refusal, _ exchange: APIExchange) async {
        await self.refuse(S3Refusal(refusal), exchange)
    }

    private func refuse(_ refusal: S3Refusal, _ exchange: APIExchange) async {
        await exchange.refuse(refusal.refusal, contentType: "application/xml") {
            refusal.document(resource: exchange.path, id: exchange.id)
        }
    }
}

import Gateway
import HTTPSyntax

/// Serves S3 paths that are signed with a CloudFront signed URL or signed cookies.
package struct CloudFrontAPI: EdgeAPI {
    package static var bucketNameOffset: Int? { 1 }

    package static func handles(_ head: RequestHead) -> Bool {
        SignedURLAPI.isSignedForCloudFront(head)
    }

    private let signedURLs: SignedURLAPI

    package init(_ signedURLs: SignedURLAPI) { self.signedURLs = signedURLs }

    package func respond(to exchange: APIExchange) async throws {
        try await self.signedURLs.respond(toSignedForCloudFront: exchange)
    }

    package func refuse(_ error: any Error, _ exchange: APIExchange) async {
        await self.signedURLs.refuse(error, exchange)
    }
}

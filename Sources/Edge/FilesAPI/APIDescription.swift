import Gateway
import HTTPSyntax
import WebApp

/// Serves `ops/reference/openapi.yaml`, which the build embeds.
enum APIDescription {
    private static let bytes = Array(WebApp.apiDescription.utf8)

    static func get(_ request: FilesRequest) async throws {
        var headers = request.exchange.makeHeaders()
        headers.addChecked("Cache-Control", "no-cache")
        headers.addChecked("Content-Type", "application/yaml")
        // Anyone may ask, so a request must cost neither a copy nor compression.
        await request.exchange.respond(.ok, headers, body: Self.bytes, isShared: true)
    }
}

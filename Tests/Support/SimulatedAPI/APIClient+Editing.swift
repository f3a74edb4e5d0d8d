import APITesting
import Formats
import Primitives
import Simulation
import Testing

extension APIClient {
    /// Saves a text and a state at a URL that ends with `?` or `&`.
    @discardableResult
    package func saveText(
        _ status: Int = 200, _ text: String, _ state: String = "state", at url: String,
        over etag: String, id: UInt8
    ) async throws -> APIResponse {
        let name = Hex.encode([0, 0, 0, 0, 0, 0, 0, id] as [UInt8])
        return try await self.expect(
            status, "PUT \(url)size=\(text.utf8.count)&save_id=\(name)", text: text + state,
            headers: ["If-Match": etag])
    }
}

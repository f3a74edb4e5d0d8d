import Catalog
import Cryptography
import Primitives

/// Encrypts a webhook's URL, whose path is often the receiver's credential, with a key that is
/// derived from the drive's.
package struct WebhookCipher: Sendable {
    /// Each webhook has its own key, and its URL never changes, so a constant nonce is safe.
    private static let nonce = [UInt8](repeating: 0, count: AES256GCM.nonceSizeBytes)

    private let key: SymmetricKey

    /// - Throws: `ClusterError.malformed` if the key has the wrong size.
    package init(for id: WebhookID, driveKey: [UInt8]) throws(ClusterError) {
        guard let key = SymmetricKey(bytes: driveKey) else {
            throw .malformed("the key of drive \(id.drive) has the wrong size")
        }
        self.key = key.derived(for: Array("URL of webhook \(id.number)".utf8))
    }

    package func encrypt(_ url: String) -> [UInt8] {
        AES256GCM.seal(Array(url.utf8), key: self.key, nonce: Self.nonce)
    }

    /// Returns the URL, or `nil` if the bytes were modified, or belong to another webhook.
    package func decrypt(_ encrypted: [UInt8]) -> String? {
        AES256GCM.open(encrypted[...], key: self.key, nonce: Self.nonce).map {
            String(repairing: $0)
        }
    }
}

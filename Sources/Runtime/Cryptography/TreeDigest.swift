internal import Primitives

/// A digest of a set of files and folders that doesn't depend on their order. Edges and sync
/// clients compare it to detect that their trees differ.
///
/// It is the XOR of the SHA-256 of `NUMBER/PARENT/NAME/VERSION` for each item, with the numbers in
/// base 36 and the name in NFC. It doesn't resist deliberate collisions.
public struct TreeDigest: Equatable, Sendable {
    public private(set) var bytes = [UInt8](repeating: 0, count: SHA256.sizeBytes)

    public init() {}

    /// Adds an item. A folder has no version.
    public mutating func add(number: UInt64, parent: UInt64, name: String, version: String?) {
        var text = Array("\(String(number, radix: 36))/\(String(parent, radix: 36))/".utf8)
        text += FoldedName.normalized(name)
        text += "/\(version ?? "")".utf8
        self.add(digest: SHA256.hash(text))
    }

    /// Adds the items that another digest covers, given its `bytes`.
    public mutating func add(digest: [UInt8]) {
        for (index, byte) in zip(self.bytes.indices, digest) { self.bytes[index] ^= byte }
    }
}

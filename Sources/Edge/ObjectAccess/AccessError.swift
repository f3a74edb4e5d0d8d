import Catalog
import ClusterClient
import Primitives

/// An error from an operation on a bucket or an object. `Refusal` translates it for the APIs.
package enum AccessError: Error, Equatable, Sendable {
    case noSuchBucket(BucketName)
    case noSuchKey
    case noSuchVersion
    /// The requested version is a delete marker.
    case isDeleteMarker(VersionID, at: Timestamp)
    /// The upload never existed, was aborted, or was completed so long ago that its record expired.
    case noSuchUpload
    case bucketNotEmpty
    /// The bucket name belongs to another owner.
    case bucketTaken
    case preconditionFailed
    /// The body does not match a digest that the client declared.
    case bodyMismatch(DeclaredDigest)
    /// The body is shorter or longer than the client declared.
    case bodyIncomplete
    case bodyTooLarge(limitBytes: UInt64)
    /// A setting or another value is beyond what the metadata can hold. Nothing was committed.
    case exceedsLimit(String)
    /// Too few stores are reachable, or a group has no leader. Nothing was committed, and the
    /// client can retry.
    case unavailable(String)
    /// Too many stores, or the bucket's group, are out of disk space. Nothing was committed.
    /// Deletes and reads still work.
    case diskFull(String)
    /// The write would exceed the owner's quota. Nothing was committed.
    case quotaExceeded
    /// Like `quotaExceeded`, but for a limit derived from the quota. The text tells the user which.
    case itemQuotaExceeded(String)
    /// No copy of a chunk is readable at the moment. The data may still exist.
    case unreadable(String)
    /// The tenant's turn at a shared resource didn't come in time. Nothing was committed.
    case overloaded
    /// The feature needs this cluster version, which the operator has not confirmed yet.
    case upgradeRequired(ClusterVersion)
    /// The command may or may not have been applied.
    case outcomeUnknown(String)
    /// An internal error: the state violates an invariant.
    case broken(String)

    static let tooManyFiles = Self.itemQuotaExceeded(DriveRefusal.tooManyFiles.description)

    package init(_ error: ClusterError) {
        switch error {
        case .unavailable(let reason): self = .unavailable(reason)
        case .diskFull(let reason): self = .diskFull(reason)
        case .outcomeUnknown(let reason): self = .outcomeUnknown(reason)
        case .overloaded: self = .overloaded
        case .malformed(let reason): self = .broken(reason)
        case .exceedsLimit(let reason): self = .exceedsLimit(reason)
        }
    }
}

/// A digest that a client can state in advance. The raw value is its name in messages.
package enum DeclaredDigest: String, Equatable, Sendable {
    case sha256 = "SHA-256"
    case md5 = "MD5"
    case crc32 = "CRC-32"
    case crc32c = "CRC-32C"
    /// One of those that `ChecksumVerifier` checks.
    case checksum
}

/// An error from receiving a request body.
package enum BodyError: Error, Equatable, Sendable {
    /// The connection closed in the middle of the body.
    case truncated
    case malformed(String)
    case tooSlow
    case connection(String)
    /// The client's access was revoked during the upload.
    case revoked(Denial)
}

/// The content of a new object, such as a request body, a file or an array.
///
/// Whatever it throws reaches the caller of the write unchanged.
package protocol BodySource: AnyObject {
    /// Returns at most `limit` more bytes, or an empty array at the end.
    func next(upTo limit: Int) async throws -> [UInt8]

    /// Reads at least one byte into the range `part` of `bytes`. The rest of `part` is undefined.
    ///
    /// - Returns: The number of bytes read, or 0 at the end.
    func read(into bytes: inout [UInt8], at part: Range<Int>) async throws -> Int

    /// Additional checksums to store with the object. They are valid once the source has reached
    /// its end and verified them.
    var verifiedChecksums: [ObjectChecksum] { get }
}

extension BodySource {
    package func read(into bytes: inout [UInt8], at part: Range<Int>) async throws -> Int {
        try await self.copyNext(into: &bytes, at: part)
    }

    /// Implements `read` with `next`. It asks for one frame at most, because no reservation covers
    /// the array in between.
    package func copyNext(into bytes: inout [UInt8], at part: Range<Int>) async throws -> Int {
        let next = try await self.next(upTo: min(part.count, FrameCodec.frameBytes))
        bytes.replaceSubrange(part.prefix(next.count), with: next)
        return next.count
    }

    package var verifiedChecksums: [ObjectChecksum] { [] }
}

/// A body source backed by an array.
package final class BytesSource: BodySource {
    private var rest: ArraySlice<UInt8>
    package init(_ bytes: [UInt8]) { self.rest = bytes[...] }

    package func next(upTo limit: Int) async throws -> [UInt8] {
        let part = self.rest.prefix(limit)
        self.rest = self.rest.dropFirst(limit)
        return Array(part)
    }
}

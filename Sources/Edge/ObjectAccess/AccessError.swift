import Catalog
import ClusterClient
import Primitives

/// Why an operation on a bucket or an object failed. Each door translates the faults into its
/// protocol, and a new fault does not compile until every door does.
package enum AccessError: Error, Equatable, Sendable {
    case noSuchBucket(BucketName)
    case noSuchKey
    case noSuchVersion
    /// The named version is a delete marker.
    case isDeleteMarker(VersionID, at: Timestamp)
    /// The upload never existed, was aborted, or was completed so long ago that the group has
    /// forgotten it.
    case noSuchUpload
    case bucketNotEmpty
    /// Another owner has the name.
    case bucketTaken
    case preconditionFailed
    /// The caller may not do this in a drive.
    case forbidden
    /// A drive can't have a file of this path, for this reason.
    case unusablePath(String)
    /// An upload into a drive has a `Content-Encoding`. Drives store files as they are.
    case encodedContent
    /// The body does not match what the client stated of it.
    case bodyMismatch(StatedDigest)
    /// The body is shorter or longer than the client stated.
    case bodyIncomplete
    case bodyTooLarge(limitBytes: UInt64)
    /// The body could not be read. The sender is gone or too slow.
    case source(BodyError)
    /// Too few stores answer, or a group has no leader. Nothing was committed, and the client can
    /// try again.
    case unavailable(String)
    /// Too many stores have no disk space, or the bucket's group has none. Nothing was committed.
    /// Deletes and reads still work.
    case diskFull(String)
    /// The owner's quota has no space for this. Nothing was committed.
    case quotaExceeded
    /// No copy of a chunk can be read now. The bytes may still exist.
    case unreadable(String)
    /// Other bodies use all of the memory that this node has for them, and released none in time.
    case overloaded
    /// The command may have been applied or not.
    case outcomeUnknown(String)
    /// The state contradicts an invariant.
    case broken(String)

    init(_ error: ClusterError) {
        switch error {
        case .unavailable(let reason): self = .unavailable(reason)
        case .diskFull(let reason): self = .diskFull(reason)
        case .outcomeUnknown(let reason): self = .outcomeUnknown(reason)
        case .malformed(let reason): self = .broken(reason)
        }
    }
}

/// The digests that a client may state in advance.
package enum StatedDigest: Equatable, Sendable {
    case sha256
    case md5
    case crc32
    case crc32c
    /// The hash of one of the stated chunks.
    case chunk
}

/// Why a body could not be read.
package enum BodyError: Error, Equatable, Sendable {
    /// The connection ended in the middle of the body.
    case truncated
    case malformed(String)
    case tooSlow
    case connection(String)
    /// The sender's access was revoked while the body arrived.
    case revoked
    /// The sender's access couldn't be checked again, for this reason.
    case unavailable(String)
}

/// The bytes of a new object: a request's body, a file, or an array.
package protocol BodySource: AnyObject {
    /// Returns the next bytes, at most `limit`; none at the end.
    func next(upTo limit: Int) async throws(BodyError) -> [UInt8]

    /// Reads the next bytes, at least one, into a part of `bytes`. Returns their number; 0 at the
    /// end.
    func read(into bytes: inout [UInt8], at part: Range<Int>) async throws(BodyError) -> Int

    /// More checksums to store with the object. Valid at the end of the body, when the source has
    /// verified them.
    var verifiedChecksums: [ObjectChecksum] { get }
}

extension BodySource {
    package func read(
        into bytes: inout [UInt8], at part: Range<Int>
    ) async throws(BodyError) -> Int {
        let next = try await self.next(upTo: part.count)
        bytes.replaceSubrange(part.prefix(next.count), with: next)
        return next.count
    }

    package var verifiedChecksums: [ObjectChecksum] { [] }
}

/// An array as a body.
package final class BytesSource: BodySource {
    private var rest: ArraySlice<UInt8>
    package init(_ bytes: [UInt8]) { self.rest = bytes[...] }

    package func next(upTo limit: Int) async throws(BodyError) -> [UInt8] {
        let part = self.rest.prefix(limit)
        self.rest = self.rest.dropFirst(limit)
        return Array(part)
    }
}

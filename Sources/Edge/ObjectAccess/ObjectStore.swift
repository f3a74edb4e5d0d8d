import Catalog
import IORuntime
import Primitives

/// The operations whose meaning depends on how a bucket resolves its keys. `ObjectAccess`
/// implements and documents them for plain buckets.
package protocol ObjectStore: Sendable {
    func head(
        _ object: HashedObject, version: VersionName?, age: ReadAge, on loop: (any EventLoop)?,
        deadline: Instant
    ) async throws -> ObjectHead

    func read(
        _ object: HashedObject, version: VersionName?, age: ReadAge, on loop: any EventLoop,
        deadline: Instant
    ) async throws -> ObjectReader

    func list(_ list: ListObjects, deadline: Instant) async throws -> ObjectPage

    func put(
        _ key: ObjectKey, in bucket: BucketName, _ source: any BodySource, _ options: PutOptions,
        on loop: any EventLoop, deadline: Instant
    ) async throws -> StoredObject

    func delete(
        _ key: ObjectKey, in bucket: BucketName, precondition: ObjectPrecondition, deadline: Instant
    ) async throws -> Deletion

    func openUpload(
        of key: ObjectKey, in bucket: BucketName, attributes: ObjectAttributes,
        checksum: UploadChecksum?, deadline: Instant
    ) async throws -> UploadID

    func putPart(
        _ number: PartNumber, of id: UploadID, of object: ObjectName, _ source: any BodySource,
        _ options: PutOptions, on loop: any EventLoop, deadline: Instant
    ) async throws -> StoredPart

    /// Copies a version within its bucket, or returns `nil` if it has changed meanwhile.
    func copy(
        _ head: ObjectHead, of source: ObjectKey, to target: ObjectName, _ options: CopyOptions,
        deadline: Instant
    ) async throws -> StoredObject?

    /// Turns an upload into an object, or returns `nil` if it has changed meanwhile.
    func commit(
        _ complete: CompleteUpload, of contents: UploadContents, on loop: any EventLoop,
        deadline: Instant
    ) async throws -> StoredObject?
}

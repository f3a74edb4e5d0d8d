import Catalog
import IORuntime
import Primitives

extension ObjectAccess {
    /// The head of a version.
    ///
    /// - Parameters:
    ///   - version: nil: the current one.
    ///   - age: how old the current one may be.
    package func head(
        _ object: HashedObject, version: VersionName? = nil, age: ReadAge = .current,
        deadline: Instant
    ) async throws(AccessError) -> ObjectHead {
        let found = try await self.find(
            object, version, withContent: false, age: age, deadline: deadline)
        guard case .present(let head, _) = found else { throw .noSuchKey }
        return head
    }

    private func find(
        _ object: HashedObject, _ version: VersionName?, withContent: Bool, age: ReadAge,
        deadline: Instant
    ) async throws(AccessError) -> CurrentObject {
        // Signed links don't lead into drives yet, and have their own rules for silent metadata.
        if age == .current,
            let paths = try await self.paths(in: object.name.bucket, deadline: deadline)
        {
            guard version == nil else { throw .noSuchVersion }
            if DrivePaths.isFolder(object.name.key) {
                let bucket = try await self.buckets.knownBucket(
                    object.name.bucket, deadline: deadline)
                let head = try await paths.findFolder(
                    object.name.key, sealedFor: bucket.version, deadline: deadline)
                return .present(head, .plain([]))
            }
            let found = try await paths.find(
                object.name.key, withBytes: withContent, deadline: deadline)
            return try await self.currentObjects.open(
                found, in: object.name.bucket, deadline: deadline)
        }
        guard let version else {
            return try await self.currentObjects.find(
                object, withContent: withContent, age: age, deadline: deadline)
        }
        return try await self.version(
            version, of: object.name, withContent: withContent, deadline: deadline)
    }

    /// Opens a version for reading.
    ///
    /// - Parameters:
    ///   - version: nil: the current one.
    ///   - age: how old the current one may be.
    ///   - loop: the caller's.
    package func read(
        _ object: HashedObject, version: VersionName? = nil, age: ReadAge = .current,
        on loop: any EventLoop, deadline: Instant
    ) async throws(AccessError) -> ObjectReader {
        let found = try await self.find(
            object, version, withContent: true, age: age, deadline: deadline)
        return try await self.read(found, in: object.name.bucket, on: loop, deadline: deadline)
    }

    /// Opens a version whose head and manifest the caller has already.
    ///
    /// - Parameter loop: the caller's.
    package func read(
        _ version: FoundObject, in bucket: BucketName, on loop: any EventLoop, deadline: Instant
    ) async throws(AccessError) -> ObjectReader {
        let object = try await self.currentObjects.open(version, in: bucket, deadline: deadline)
        return try await self.read(object, in: bucket, on: loop, deadline: deadline)
    }

    private func read(
        _ object: CurrentObject, in bucket: BucketName, on loop: any EventLoop, deadline: Instant
    ) async throws(AccessError) -> ObjectReader {
        guard case .present(let head, let content) = object else { throw .noSuchKey }
        let open = try await self.buckets.open(bucket, deadline: deadline, sealing: head.sealedFor)
        return try ObjectReader(
            head: head, content: content, access: self,
            bucket: .init(name: bucket, key: open.key), loop: loop)
    }

    /// The same for a name that the caller uses once.
    package func head(
        _ key: ObjectKey, in bucket: BucketName, age: ReadAge = .current, deadline: Instant
    ) async throws(AccessError) -> ObjectHead {
        try await self.head(HashedObject(key, in: bucket), age: age, deadline: deadline)
    }

    /// The same for a name that the caller uses once.
    package func read(
        _ key: ObjectKey, in bucket: BucketName, age: ReadAge = .current,
        on loop: any EventLoop, deadline: Instant
    ) async throws(AccessError) -> ObjectReader {
        try await self.read(HashedObject(key, in: bucket), age: age, on: loop, deadline: deadline)
    }

    /// A named version, always from its group: this edge remembers only current ones.
    private func version(
        _ version: VersionName, of name: ObjectName, withContent: Bool, deadline: Instant
    ) async throws(AccessError) -> CurrentObject {
        let query = VersionQuery(
            version, of: name.key, in: name.bucket, withManifest: withContent)
        switch try await self.metadata.query(query, deadline: deadline) {
        case .absent: throw .noSuchVersion
        case .noSuchBucket: throw .noSuchBucket(name.bucket)
        case .found(.deleteMarker(let marker, let time)): throw .isDeleteMarker(marker, at: time)
        case .found(.object(let object)):
            return try await self.currentObjects.open(object, in: name.bucket, deadline: deadline)
        }
    }
}

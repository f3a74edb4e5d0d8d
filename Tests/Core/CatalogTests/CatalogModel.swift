import Catalog
import CatalogSupport
import Placement
import Primitives

/// A naive reference model of the catalog, built on dictionaries.
struct CatalogModel {
    struct Bucket: Equatable {
        let owner: OwnerID
        let version: VersionID
        var versioning = Versioning.never
        var rule: LifecycleRule?
    }

    struct Object: Equatable {
        let tag: ObjectETag
        let version: VersionID
        let made: Timestamp
        /// The index into `contents`, which copies share.
        let content: Int
    }

    /// A noncurrent version.
    enum Older: Equatable {
        case object(Object)
        case deleteMarker(VersionID, at: Timestamp)

        var name: VersionName {
            switch self {
            case .object(let object): VersionName(of: object.version)
            case .deleteMarker(let version, _): VersionName(of: version)
            }
        }

        var made: Timestamp {
            switch self {
            case .object(let object): object.made
            case .deleteMarker(_, let time): time
            }
        }

        var isDeleteMarker: Bool { if case .deleteMarker = self { true } else { false } }
    }

    struct Part: Equatable {
        let tag: ObjectETag
        let chunks: [ChunkReference]
        var size: UInt64 { chunks.reduce(0) { $0 + UInt64($1.plainLength) } }
    }

    struct OpenedUpload: Equatable {
        let key: ObjectKey
        let isImplicit: Bool
        var revision: UInt64 = 0
        var parts: [PartNumber: Part] = [:]
    }

    var buckets: [BucketName: Bucket] = [:]
    /// Every version that each bucket name has had.
    var bucketVersions: [BucketName: [VersionID]] = [:]
    var objects: [BucketName: [ObjectKey: Object]] = [:]
    /// The noncurrent versions, newest first.
    var older: [BucketName: [ObjectKey: [Older]]] = [:]
    /// The chunks of every content ever stored.
    var contents: [[ChunkReference]] = []
    var uploads: [UploadName: OpenedUpload] = [:]
    var completed: [UploadName: (key: ObjectKey, version: VersionID, at: Timestamp)] = [:]
    /// Every upload ever opened.
    var uploadNames: [UploadName] = []
    /// Chunks that have a row, by slot.
    var chunks: [Slot: [ChunkName: ChunkReference]] = [:]

    /// Applies an operation and returns the expected result. Anything it creates gets `version` and
    /// `time`.
    mutating func apply(
        _ operation: AnyCommand, as version: VersionID, at time: Timestamp
    ) -> CommandResult {
        switch operation.command {
        case let create as CreateBucket:
            if let present = self.buckets[create.name] {
                return present.owner == create.owner
                    ? CommandResult(CreateBucket.Outcome.bucketAlreadyOwned)
                    : CommandResult(CreateBucket.Outcome.bucketTaken)
            }
            self.buckets[create.name] = Bucket(owner: create.owner, version: version)
            self.bucketVersions[create.name, default: []].append(version)
            return CommandResult(CreateBucket.Outcome.bucketCreated)
        case let delete as DeleteBucket:
            let name = delete.name
            guard self.buckets[name] != nil else {
                return CommandResult(DeleteBucket.Outcome.noSuchBucket)
            }
            guard self.objects[name, default: [:]].isEmpty,
                self.older[name, default: [:]].values.allSatisfy(\.isEmpty)
            else { return CommandResult(DeleteBucket.Outcome.bucketNotEmpty) }
            self.buckets[name] = nil
            self.uploads = self.uploads.filter { $0.key.bucket != name }
            return CommandResult(DeleteBucket.Outcome.bucketDeleted)
        case let set as ConfigureBucket:
            guard self.buckets[set.bucket] != nil else {
                return CommandResult(ConfigureBucket.Outcome.noSuchBucket)
            }
            if case .versioning(let isEnabled) = set.change {
                self.buckets[set.bucket]?.versioning = isEnabled ? .enabled : .suspended
            }
            if case .lifecycle(let rules) = set.change {
                self.buckets[set.bucket]?.rule = rules.first
            }
            return CommandResult(ConfigureBucket.Outcome.bucketConfigured)
        case let change as ChangeObject:
            guard self.buckets[change.bucket] != nil else {
                return CommandResult(ChangeObject.Outcome.noSuchBucket)
            }
            let exists = self.versions(of: change.key, in: change.bucket).map(\.version).contains(
                change.version)
            return CommandResult(exists ? ChangeObject.Outcome.objectChanged : .noSuchKey)
        case let delete as DeleteVersion: return self.delete(delete)
        case let revoke as RevokeSignedURL:
            return self.buckets[revoke.bucket] == nil
                ? CommandResult(RevokeSignedURL.Outcome.noSuchBucket)
                : CommandResult(RevokeSignedURL.Outcome.urlRevoked)
        case let raise as RaiseURLEpoch:
            return self.buckets[raise.bucket] == nil
                ? CommandResult(RaiseURLEpoch.Outcome.noSuchBucket)
                : CommandResult(RaiseURLEpoch.Outcome.urlEpochRaised(version))
        case let put as PutObject: return self.put(put, as: version, at: time)
        case let copy as CopyObject: return self.copy(copy, as: version, at: time)
        case let delete as DeleteObject:
            guard self.buckets[delete.bucket] != nil else {
                return CommandResult(DeleteObject.Outcome.noSuchBucket)
            }
            let current = self.objects[delete.bucket]?[delete.key]
            if let refusal = Self.refusal(delete.precondition, current) { return refusal }
            self.supersede(delete.key, in: delete.bucket)
            guard let version = self.versionName(version, in: delete.bucket) else {
                return CommandResult(DeleteObject.Outcome.objectDeleted(existed: current != nil))
            }
            self.older[delete.bucket, default: [:]][delete.key, default: []]
                .insert(.deleteMarker(version, at: time), at: 0)
            return CommandResult(DeleteObject.Outcome.objectHidden(by: version))
        case let open as OpenUpload:
            guard let bucket = self.buckets[open.bucket] else {
                return CommandResult(OpenUpload.Outcome.noSuchBucket)
            }
            guard open.sealedFor == bucket.version else {
                return CommandResult(OpenUpload.Outcome.bucketReplaced)
            }
            let name = UploadName(
                bucket: open.bucket, id: UploadID(version))
            self.uploads[name] = OpenedUpload(key: open.key, isImplicit: open.isImplicit)
            self.uploadNames.append(name)
            return CommandResult(OpenUpload.Outcome.uploadOpened(name.id))
        case let put as PutPart: return self.put(put, at: time)
        case let complete as CompleteUpload:
            return self.complete(complete, as: version, at: time)
        case let abort as AbortUpload:
            return self.uploads.removeValue(forKey: abort.upload) == nil
                ? CommandResult(AbortUpload.Outcome.noSuchUpload)
                : CommandResult(AbortUpload.Outcome.uploadAborted)
        default: brokenInvariant("the model knows buckets, objects and uploads")
        }
    }

    private mutating func put(
        _ put: PutObject, as version: VersionID, at time: Timestamp
    ) -> CommandResult {
        guard let bucket = self.buckets[put.bucket] else {
            return CommandResult(PutObject.Outcome.noSuchBucket)
        }
        guard put.content.sealedFor == bucket.version else {
            return CommandResult(PutObject.Outcome.bucketReplaced)
        }
        let current = self.objects[put.bucket]?[put.key]
        if let refusal = Self.refusal(put.precondition, current) { return refusal }
        let chunks: [ChunkReference]
        switch self.store(put.content, in: put.bucket) {
        case .success(let stored): chunks = stored
        case .failure(let refusal): return refusal.result
        }
        return self.make(put.key, in: put.bucket, put.etag, chunks, version, time)
    }

    private mutating func make(
        _ key: ObjectKey, in bucket: BucketName, _ tag: ObjectETag, _ chunks: [ChunkReference],
        _ version: VersionID, _ time: Timestamp
    ) -> CommandResult {
        self.contents.append(chunks)
        return self.make(key, in: bucket, tag, content: self.contents.count - 1, version, time)
    }

    private mutating func make(
        _ key: ObjectKey, in bucket: BucketName, _ tag: ObjectETag, content: Int,
        _ version: VersionID, _ time: Timestamp
    ) -> CommandResult {
        self.supersede(key, in: bucket)
        let version = self.versionName(version, in: bucket) ?? version
        self.objects[bucket, default: [:]][key] = Object(
            tag: tag, version: version, made: time, content: content)
        return CommandResult(PutObject.Outcome.stored(version, at: time))
    }

    /// Returns the ID of a new object version, or `nil` if the bucket is unversioned.
    private func versionName(_ version: VersionID, in bucket: BucketName) -> VersionID? {
        switch self.buckets[bucket]?.versioning {
        case nil, .never: nil
        case .enabled: version.numbered
        case .suspended: version
        }
    }

    /// Keeps or discards the current version, according to the bucket's versioning.
    private mutating func supersede(_ key: ObjectKey, in bucket: BucketName) {
        let versioning = self.buckets[bucket]?.versioning
        if let current = self.objects[bucket]?.removeValue(forKey: key), versioning != .never {
            self.older[bucket, default: [:]][key, default: []].insert(.object(current), at: 0)
        }
        if versioning == .suspended {
            self.older[bucket]?[key]?.removeAll { $0.name == .null }
        }
    }

    private mutating func delete(_ delete: DeleteVersion) -> CommandResult {
        guard self.buckets[delete.bucket] != nil else {
            return CommandResult(DeleteVersion.Outcome.noSuchBucket)
        }
        let current = self.objects[delete.bucket]?[delete.key]
        var older = self.older[delete.bucket]?[delete.key] ?? []
        var wasMarker = false
        if let current, VersionName(of: current.version) == delete.version {
            self.objects[delete.bucket]?[delete.key] = nil
        } else if let place = older.firstIndex(where: { $0.name == delete.version }) {
            if case .deleteMarker = older.remove(at: place) { wasMarker = true }
        }
        if self.objects[delete.bucket]?[delete.key] == nil, case .object(let next) = older.first {
            self.objects[delete.bucket, default: [:]][delete.key] = next
            older.removeFirst()
        }
        self.older[delete.bucket, default: [:]][delete.key] = older
        return CommandResult(DeleteVersion.Outcome.versionDeleted(wasMarker: wasMarker))
    }

    /// Deletes all of a key's versions that are due, and returns their number.
    mutating func expire(_ key: ObjectKey, in bucket: BucketName, at time: Timestamp) -> Int {
        guard let rule = self.buckets[bucket]?.rule, key.utf8.starts(with: rule.filter.prefix ?? [])
        else { return 0 }
        let (current, older) = (self.objects[bucket]?[key], self.older[bucket]?[key] ?? [])
        if case .age(let age) = rule.expiration, let current, current.made + age <= time {
            self.objects[bucket]?[key] = nil
            return 1
        }
        let all = (current.map { [Older.object($0)] } ?? []) + older
        let age = unwrap(rule.noncurrentAge)
        var kept = all.indices.filter {
            $0 <= Int(rule.keptVersions) || all[$0 - 1].made + age > time
        }
        if current == nil, kept == [0], rule.expiration == .deleteMarkers(true) { kept = [] }
        self.older[bucket]?[key] = kept.dropFirst(current == nil ? 0 : 1).map { all[$0] }
        return all.count - kept.count
    }

    private mutating func copy(
        _ copy: CopyObject, as version: VersionID, at time: Timestamp
    ) -> CommandResult {
        guard self.buckets[copy.bucket] != nil else {
            return CommandResult(CopyObject.Outcome.noSuchBucket)
        }
        let sources = self.versions(of: copy.source, in: copy.bucket)
        guard let source = sources.first(where: { $0.version == copy.version }) else {
            return CommandResult(CopyObject.Outcome.sourceChanged)
        }
        let current = self.objects[copy.bucket]?[copy.key]
        if let refusal = Self.refusal(copy.precondition, current) { return refusal }
        return self.make(
            copy.key, in: copy.bucket, source.tag, content: source.content, version, time)
    }

    /// Returns an object's versions without delete markers, starting with the current one.
    func versions(of key: ObjectKey, in bucket: BucketName) -> [Object] {
        let older = (self.older[bucket]?[key] ?? []).compactMap { version -> Object? in
            if case .object(let object) = version { object } else { nil }
        }
        return (self.objects[bucket]?[key].map { [$0] } ?? []) + older
    }

    // Uploads.

    private mutating func put(_ put: PutPart, at time: Timestamp) -> CommandResult {
        let name = put.upload
        guard let bucket = self.buckets[name.bucket] else {
            return CommandResult(PutPart.Outcome.noSuchBucket)
        }
        guard let upload = self.uploads[name] else {
            return CommandResult(PutPart.Outcome.noSuchUpload)
        }
        let chunks: [ChunkReference]
        switch put.source {
        case .content(let content):
            guard content.sealedFor == bucket.version else {
                return CommandResult(PutPart.Outcome.bucketReplaced)
            }
            switch self.store(content, in: name.bucket) {
            case .success(let stored): chunks = stored
            case .failure(let refusal): return refusal.result
            }
        case .upload(let id, let revision, _):
            let inner = UploadName(bucket: name.bucket, id: id)
            guard let part = self.uploads[inner], part.isImplicit else {
                return CommandResult(PutPart.Outcome.noSuchUpload)
            }
            guard !upload.isImplicit else { return .refused(.malformed) }
            guard part.revision == revision else {
                return CommandResult(PutPart.Outcome.uploadChanged(revision: part.revision))
            }
            chunks = Self.joined(part.parts)
            self.uploads[inner] = nil
        }
        self.uploads[name]?.parts[put.number] = Part(tag: put.etag, chunks: chunks)
        self.uploads[name]?.revision += 1
        return CommandResult(PutPart.Outcome.partStored(revision: upload.revision + 1, at: time))
    }

    private mutating func complete(
        _ complete: CompleteUpload, as version: VersionID, at time: Timestamp
    ) -> CommandResult {
        let name = complete.upload
        guard self.buckets[name.bucket] != nil else {
            return CommandResult(CompleteUpload.Outcome.noSuchBucket)
        }
        guard let upload = self.uploads[name] else {
            guard let done = self.completed[name], done.key == complete.key else {
                return CommandResult(CompleteUpload.Outcome.noSuchUpload)
            }
            return CommandResult(
                CompleteUpload.Outcome.uploadAlreadyCompleted(done.version, at: done.at))
        }
        guard upload.key == complete.key else {
            return CommandResult(CompleteUpload.Outcome.noSuchUpload)
        }
        guard upload.revision == complete.revision else {
            return CommandResult(CompleteUpload.Outcome.uploadChanged(revision: upload.revision))
        }
        let current = self.objects[name.bucket]?[complete.key]
        if let refusal = Self.refusal(complete.precondition, current) { return refusal }
        self.uploads[name] = nil
        if !upload.isImplicit {
            let made = self.versionName(version, in: name.bucket) ?? version
            self.completed[name] = (complete.key, made, time)
        }
        let chosen = upload.parts.filter { complete.parts.part($0.key) != nil }
        return self.make(
            complete.key, in: name.bucket, complete.etag, Self.joined(chosen), version, time)
    }

    static func joined(_ parts: [PartNumber: Part]) -> [ChunkReference] {
        parts.keys.sorted().flatMap { parts[$0]?.chunks ?? [] }
    }

    // Chunks.

    struct Refusal: Error { let result: CommandResult }

    private mutating func store(
        _ content: ObjectContent, in bucket: BucketName
    ) -> Result<[ChunkReference], Refusal> {
        guard case .chunks(let chunks) = content.manifest else { return .success([]) }
        let slot = bucket.slot
        for (place, wanted) in chunks.enumerated() {
            let known = self.chunks[slot]?[wanted.name]?.sealedLength
            let isAllowed =
                content.deduplication.shared.contains(UInt16(place))
                ? known == wanted.sealedLength
                // Model tests are too short for a recent chunk to become stale.
                : known != nil || content.oldestSealed == neverStale
            guard isAllowed else {
                return .failure(
                    Refusal(
                        result: CommandResult(PutPart.Outcome.chunkMarkedForDeletion(wanted.name))))
            }
        }
        for chunk in chunks where self.chunks[slot]?[chunk.name] == nil {
            self.chunks[slot, default: [:]][chunk.name] = chunk
        }
        return .success(chunks)
    }

    private static func refusal(
        _ condition: ObjectPrecondition, _ current: Object?
    ) -> CommandResult? {
        switch (condition, current) {
        case (.none, _), (.absent, nil), (.present, .some), (.differs, nil): nil
        case (.absent, .some): CommandResult(CompleteUpload.Outcome.preconditionFailed)
        case (.present, nil), (.matches, nil): CommandResult(CompleteUpload.Outcome.noSuchKey)
        case (.matches(let tag), .some(let object)):
            object.tag == tag ? nil : CommandResult(CompleteUpload.Outcome.preconditionFailed)
        case (.differs(let tag), .some(let object)):
            object.tag == tag ? CommandResult(CompleteUpload.Outcome.preconditionFailed) : nil
        }
    }

    /// Returns the number of references to each of a bucket's chunks, from object versions and open
    /// uploads.
    func chunkReferences(in bucket: BucketName) -> [ChunkName: UInt64] {
        // Keys that share a content share one manifest.
        let keys = Set(self.objects[bucket, default: [:]].keys)
            .union(self.older[bucket, default: [:]].keys)
        let contents = Set(keys.flatMap { self.versions(of: $0, in: bucket).map(\.content) })
        let uploads = self.uploads.filter { $0.key.bucket == bucket }.values
        let named =
            contents.map { self.contents[$0] } + uploads.map { Self.joined($0.parts) }
        var references: [ChunkName: UInt64] = [:]
        for chunk in named.joined() { references[chunk.name, default: 0] += 1 }
        return references
    }
}

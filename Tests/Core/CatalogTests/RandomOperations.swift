import Catalog
import Placement
import Primitives

/// Generates random operations that are usually valid in the model's current state.
struct RandomOperations {
    let buckets: [BucketName]
    let keys: [ObjectKey]
    var random: SeededGenerator

    private static let tags = ["t1", "t2", "t3"].map { tag($0) }
    /// A sealing time that is always too old for a new chunk.
    static let longAgo = Timestamp(milliseconds: -100_000_000)
    static let chunkNumbers: Range<UInt64> = 0..<200

    mutating func number(_ range: ClosedRange<Int>) -> Int {
        Int.random(in: range, using: &self.random)
    }

    /// Returns true with a probability of 1 in `count`.
    mutating func once(in count: Int) -> Bool { self.number(1...count) == 1 }

    mutating func one<Element>(of elements: [Element]) -> Element {
        unwrap(elements.randomElement(using: &self.random))
    }

    mutating func operation(_ model: CatalogModel) -> AnyCommand {
        let bucket = self.one(of: self.buckets)
        let key = self.one(of: self.keys)
        switch self.number(0...32) {
        case 0, 1:
            let owner = self.one(of: [alice, bob])
            return AnyCommand(create(bucket, owner: owner))
        case 2: return AnyCommand(DeleteBucket(bucket))
        case 3...6:
            return AnyCommand(
                DeleteObject(bucket: bucket, key: key, precondition: self.precondition()))
        case 7, 8:
            let source = self.one(of: self.keys)
            let versions = model.versions(of: source, in: bucket).map(\.version)
            let version = versions.isEmpty ? VersionID(rawValue: 77) : self.one(of: versions)
            return AnyCommand(
                CopyObject(
                    bucket: bucket, source: source,
                    version: self.once(in: 10) ? VersionID(rawValue: 1) : version, key: key,
                    precondition: self.precondition()))
        case 9...12:
            let content = self.content(bucket, model)
            return AnyCommand(
                PutObject(
                    bucket: bucket, key: key, size: content.size, etag: self.anyTag(),
                    content: content.content, precondition: self.precondition()))
        case 13, 14:
            return AnyCommand(
                OpenUpload(
                    bucket: bucket, key: key, sealedFor: self.bucketVersion(bucket, model),
                    isImplicit: self.once(in: 3)))
        case 15...20: return self.putPart(model)
        case 21...23: return self.completeUpload(model)
        case 24, 25:
            let link = RevokedURL(
                expirySeconds: Int64(self.number(1_000...1_500)),
                number: UInt64(self.number(0...9)))
            return AnyCommand(RevokeSignedURL(bucket: bucket, url: link))
        case 26: return AnyCommand(RaiseURLEpoch(of: bucket))
        case 27:
            let rules = (0..<self.number(0...2)).map {
                CrossOriginRule(id: "\($0)", origins: ["*"], methods: ["GET"])
            }
            return AnyCommand(ConfigureBucket(bucket, .crossOrigin(rules)))
        case 28 where self.once(in: 4):
            // One bucket stays unversioned, so that it is sometimes empty.
            let bucket = self.one(of: Array(self.buckets.dropFirst()))
            return AnyCommand(ConfigureBucket(bucket, .versioning(isEnabled: !self.once(in: 3))))
        case 28...30:
            let names =
                model.versions(of: key, in: bucket).map { VersionName(of: $0.version) }
                + (model.older[bucket]?[key] ?? []).map(\.name)
            return AnyCommand(
                DeleteVersion(
                    bucket: bucket, key: key,
                    version: names.isEmpty || self.once(in: 10) ? .null : self.one(of: names)))
        case 31: return self.changeExpiry(of: key, in: bucket, model)
        default: return AnyCommand(AbortUpload(upload: self.upload(model)))
        }
    }

    /// Changes a version, which queues its key again, or the bucket's lifecycle rules.
    private mutating func changeExpiry(
        of key: ObjectKey, in bucket: BucketName, _ model: CatalogModel
    ) -> AnyCommand {
        let versions = model.versions(of: key, in: bucket).map(\.version)
        if !versions.isEmpty, !self.once(in: 4) {
            return AnyCommand(
                ChangeObject(
                    bucket: bucket, key: key, version: self.one(of: versions),
                    .tags([ObjectTag("k", "v")])))
        }
        let age = Duration.milliseconds(self.number(100...2_000))
        // The model can't predict the ID of a marker, so only unversioned objects expire.
        let rule = LifecycleRule(
            id: "old", filter: .init(prefix: self.once(in: 3) ? key.utf8 : nil),
            expiration: bucket == self.buckets[0] ? .age(age) : .deleteMarkers(self.once(in: 2)),
            noncurrentAge: age, keptVersions: self.one(of: [0, 0, 1, 2]))
        return AnyCommand(ConfigureBucket(bucket, .lifecycle(self.once(in: 4) ? [] : [rule])))
    }

    private mutating func anyTag() -> ObjectETag { self.one(of: Self.tags) }

    private mutating func precondition() -> ObjectPrecondition {
        self.one(
            of: [
                .none, .none, .none, .absent, .present, .matches(self.anyTag()),
                .differs(self.anyTag()),
            ])
    }

    /// Returns the bucket's current version, or occasionally an earlier one.
    private mutating func bucketVersion(
        _ bucket: BucketName, _ model: CatalogModel
    ) -> VersionID {
        let past = model.bucketVersions[bucket, default: []]
        if self.once(in: 10), !past.isEmpty { return self.one(of: past) }
        return model.buckets[bucket]?.version ?? past.last ?? VersionID(rawValue: 0)
    }

    /// Returns a few chunks. Some are already referenced elsewhere, whether or not flagged as
    /// shared.
    private mutating func content(
        _ bucket: BucketName, _ model: CatalogModel
    ) -> (content: ObjectContent, size: UInt64) {
        var chunks: [ChunkReference] = []
        var deduplication = Deduplication.none
        for place in 0..<UInt16(self.number(0...3)) {
            let number = UInt64.random(in: Self.chunkNumbers, using: &self.random)
            chunks.append(chunk(number, length: self.once(in: 40) ? 50 : 100))
            if self.number(0...3) == 0 { deduplication.shared.append(place) }
        }
        // Simulate unavailable homes, which leaves the chunks for the leader to place.
        let isAtHome = (chunks.first?.name.low ?? 1) % 3 != 0
        let content = ObjectContent(
            .chunks(chunks), placedBy: isAtHome ? LayoutVersion(1) : .none,
            sealedFor: self.bucketVersion(bucket, model),
            oldestSealed: chunks.first?.name.low == 7 ? Self.longAgo : neverStale,
            deduplication: deduplication)
        return (content, chunks.reduce(0) { $0 + UInt64($1.plainLength) })
    }

    /// Returns an upload, usually an open one.
    private mutating func upload(_ model: CatalogModel, isImplicit: Bool? = nil) -> UploadName {
        let none = UploadName(bucket: self.buckets[0], id: UploadID(rawValue: 3))
        let open = model.uploadNames.filter { name in
            model.uploads[name].map { isImplicit == nil || isImplicit == $0.isImplicit } ?? false
        }
        if !open.isEmpty, !self.once(in: 10) { return self.one(of: open) }
        return self.one(of: [none] + model.uploadNames.suffix(10))
    }

    private mutating func putPart(_ model: CatalogModel) -> AnyCommand {
        let upload = self.upload(model)
        let number = unwrap(PartNumber(self.number(1...6)))
        if self.once(in: 4) {
            let inner = self.upload(model, isImplicit: true)
            let parts = model.uploads[inner]?.parts ?? [:]
            let table = Self.table(of: parts.keys.sorted(), parts)
            return AnyCommand(
                PutPart(
                    upload: upload, number: number, size: table.sizeBytes, etag: self.anyTag(),
                    source: .upload(
                        inner.id, revision: self.revision(of: inner, model), table)))
        }
        let (content, size) = self.content(upload.bucket, model)
        return AnyCommand(
            PutPart(
                upload: upload, number: number, size: size, etag: self.anyTag(),
                source: .content(content)))
    }

    private mutating func revision(of name: UploadName, _ model: CatalogModel) -> UInt64 {
        (model.uploads[name]?.revision ?? 0) + (self.once(in: 8) ? 1_000 : 0)
    }

    private mutating func completeUpload(_ model: CatalogModel) -> AnyCommand {
        let name = self.upload(model)
        let parts = model.uploads[name]?.parts ?? [:]
        var chosen: [PartNumber] = []
        var leftOut = PartSet()
        for number in parts.keys.sorted() {
            if self.once(in: 5) {
                invariant(leftOut.append(number), "parts come in order")
            } else {
                chosen.append(number)
            }
        }
        let key = model.uploads[name]?.key ?? self.one(of: self.keys)
        return AnyCommand(
            CompleteUpload(
                upload: name, key: self.once(in: 20) ? self.one(of: self.keys) : key,
                revision: self.revision(of: name, model), parts: Self.table(of: chosen, parts),
                leftOut: leftOut, etag: self.anyTag(), precondition: self.precondition()))
    }

    private static func table(
        of numbers: [PartNumber], _ parts: [PartNumber: CatalogModel.Part]
    ) -> PartTable {
        var table = PartTable()
        for number in numbers {
            invariant(
                table.append(number, sizeBytes: parts[number]?.size ?? 0), "parts come in order")
        }
        return table
    }
}

import Catalog
import IORuntime
import Primitives

/// What a drive knows of a file and S3 has no field for. Clients find it in the file's metadata, and may state it there.
extension FileDetails {
    /// When the file was modified, in seconds since 1970. rclone and others keep it in `x-amz-meta-mtime`.
    private static let time = "mtime"
    /// `true`, or missing. Our own client reads it.
    private static let executable = "executable"

    fileprivate var headers: [ObjectHeader] {
        let time = self.modifiedNanoseconds.map {
            ObjectHeader(name: Self.time, value: Timestamp.decimalSeconds(nanoseconds: $0))
        }
        let isExecutable = ObjectHeader(name: Self.executable, value: "true")
        return (time.map { [$0] } ?? []) + (self.isExecutable ? [isExecutable] : [])
    }

    fileprivate mutating func read(_ headers: [ObjectHeader]) {
        for field in headers {
            switch field.name {
            case Self.time:
                if let time = Timestamp.nanoseconds(ofDecimalSeconds: field.value) {
                    self.modifiedNanoseconds = time
                }
            case Self.executable: self.isExecutable = field.value == "true"
            default: continue
            }
        }
    }
}

extension ObjectAttributes {
    /// Whether a value of `Content-Encoding` says that the bytes are encoded.
    package static func isEncoding(_ value: String) -> Bool {
        !value.isEmpty && value.lowercased() != "identity"
    }
}

extension ObjectAccess {
    /// Throws `.encodedContent` if the attributes have a content coding and the bucket is a drive.
    /// Sync clients and archives would take the encoded bytes for the file.
    package func checkEncoding(
        of attributes: ObjectAttributes?, in bucket: BucketName, deadline: Instant
    ) async throws(AccessError) {
        guard let header = attributes?.headers.first(where: { $0.name == "content-encoding" }),
            ObjectAttributes.isEncoding(header.value),
            try await self.buckets.knownBucket(bucket, deadline: deadline).isDrive
        else { return }
        throw .encodedContent
    }
}

extension NewFile {
    /// The file with the details that its client states in its metadata.
    var withStatedDetails: NewFile {
        var details = self.details
        details.read(self.attributes.metadata)
        return NewFile(
            size: self.size, etag: self.etag, sha256: self.sha256,
            checksums: self.checksums, attributes: self.attributes, details: details)
    }
}

extension ObjectHead {
    /// The head with the details of the file, unless the file's own metadata has them.
    package func with(_ details: FileDetails) -> ObjectHead {
        var attributes = self.attributes
        let known = Set(attributes.metadata.map(\.name))
        attributes.metadata += details.headers.filter { !known.contains($0.name) }
        return self.with(attributes)
    }

    /// The head with the media type of a file of this name.
    package func named(_ name: ItemName) -> ObjectHead {
        var attributes = self.attributes
        attributes.contentType = name.mediaType(with: attributes)
        return self.with(attributes)
    }

    private func with(_ attributes: ObjectAttributes) -> ObjectHead {
        ObjectHead(
            version: self.version, manifest: self.manifest, isInline: self.isInline,
            sealedFor: self.sealedFor, size: self.size, modified: self.modified,
            etag: self.etag, sha256: self.sha256, checksums: self.checksums,
            attributes: attributes)
    }
}

extension ItemName {
    /// The media type of a file that has this name now.
    ///
    /// - Parameter attributes: What its uploader stated, which counts if the name says nothing.
    package func mediaType(with attributes: ObjectAttributes?) -> String {
        MediaTypes.system.type(ofFileNamed: self.description, stated: attributes?.contentType)
            ?? MediaTypes.unknown
    }
}

extension Item {
    /// The media type of a file by its current name, or `nil` for a folder.
    package var mediaType: String? {
        self.file.map { self.name.mediaType(with: $0.head.attributes) }
    }
}

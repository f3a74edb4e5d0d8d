import Catalog
import IORuntime
import Primitives

/// Maps file attributes that S3 lacks to and from user metadata (`x-amz-meta-*`).
extension FileDetails {
    /// The modification time in seconds since the Unix epoch, as used by rclone and others.
    private static let time = "mtime"
    /// Either `true` or absent. The `holdfast` client reads it.
    private static let executable = "executable"

    fileprivate var headers: [ObjectHeader] {
        let time = self.modifiedNanoseconds.map {
            ObjectHeader(name: Self.time, value: Timestamp.decimalSeconds(nanoseconds: $0))
        }
        let isExecutable = ObjectHeader(name: Self.executable, value: "true")
        return (time.map { [$0] } ?? []) + (self.isExecutable ? [isExecutable] : [])
    }

    fileprivate mutating func read(_ headers: [ObjectHeader]) {
        for header in headers {
            switch header.name {
            case Self.time:
                if let time = Timestamp.nanoseconds(ofDecimalSeconds: header.value) {
                    self.modifiedNanoseconds = time
                }
            case Self.executable: self.isExecutable = header.value == "true"
            default: continue
            }
        }
    }
}

extension ObjectAttributes {
    /// Returns whether a `Content-Encoding` value names an encoding other than `identity`.
    package static func isEncoding(_ value: String) -> Bool {
        !value.isEmpty && value.lowercased() != "identity"
    }
}

extension ObjectAccess {
    /// Refuses, before any body is sent, what a drive doesn't accept: a long media type, or a
    /// content coding, whose bytes sync clients and archives would mistake for the file.
    ///
    /// - Throws: `.encodedContent` or `.unusablePath`, only if the bucket is a drive.
    package func checkAttributes(
        of attributes: ObjectAttributes?, in bucket: BucketName, deadline: Instant
    ) async throws(AccessError) {
        let coding = attributes?.headers.first { $0.name == "content-encoding" }
        let isEncoded = coding.map { ObjectAttributes.isEncoding($0.value) } ?? false
        guard isEncoded || attributes?.fitsDrive == false,
            try await self.buckets.cachedBucket(bucket, deadline: deadline).isDrive
        else { return }
        throw isEncoded ? .encodedContent : .unusablePath(DriveRefusal.mediaTypeTooLong.description)
    }
}

extension NewFile {
    /// A copy of the file with its details updated from its user metadata.
    var withStatedDetails: NewFile {
        var details = self.details
        details.read(self.attributes.metadata)
        return NewFile(
            size: self.size, etag: self.etag, sha256: self.sha256,
            checksums: self.checksums, attributes: self.attributes, details: details)
    }
}

extension ObjectHead {
    /// Returns the head with the file's details added to its user metadata. Existing entries win.
    package func with(_ details: FileDetails) -> ObjectHead {
        var attributes = self.attributes
        let known = Set(attributes.metadata.map(\.name))
        attributes.metadata += details.headers.filter { !known.contains($0.name) }
        return self.with(attributes)
    }

    /// Returns the head with the media type for a file of this name.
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
    /// Returns the media type for a file of this name.
    ///
    /// - Parameter attributes: The uploader's attributes, used if the name implies no type.
    package func mediaType(with attributes: ObjectAttributes?) -> String {
        MediaTypes.system.type(ofFileNamed: self.description, stated: attributes?.contentType)
            ?? MediaTypes.unknown
    }
}

extension Item {
    /// The media type for the file's current name, or `nil` for a folder.
    package var mediaType: String? {
        self.file.map { self.name.mediaType(with: $0.head.attributes) }
    }
}

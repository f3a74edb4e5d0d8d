import Catalog
import IORuntime
import Primitives

/// Maps file attributes that S3 lacks to and from user metadata (`x-amz-meta-*`).
extension FileDetails {
    fileprivate var headers: [ObjectHeader] {
        let time = self.modifiedNanoseconds.map {
            ObjectHeader(name: Self.timeHeader, value: Timestamp.decimalSeconds(nanoseconds: $0))
        }
        let flags = [
            (Self.executableHeader, self.isExecutable), (Self.ownerOnlyHeader, self.isOwnerOnly),
        ]
        return (time.map { [$0] } ?? [])
            + flags.filter { $0.1 == true }.map { ObjectHeader(name: $0.0, value: "true") }
    }

    mutating func read(_ headers: [ObjectHeader]) {
        for header in headers {
            switch header.name {
            case Self.timeHeader:
                if let time = Timestamp.nanoseconds(ofDecimalSeconds: header.value) {
                    self.modifiedNanoseconds = time
                }
            case Self.executableHeader: self.isExecutable = header.value == "true"
            case Self.ownerOnlyHeader: self.isOwnerOnly = header.value == "true"
            default: continue
            }
        }
    }
}

extension ObjectAttributes {
    /// Returns whether a `Content-Encoding` value names an encoding other than `identity`.
    package static func isEncoding(_ value: String) -> Bool {
        !value.isEmpty && !value.lowercased().hasSameBytes(as: "identity")
    }
}

extension ObjectHead {
    /// Returns the head with the file's details added to its user metadata. Existing entries win.
    package func with(_ details: FileDetails) -> ObjectHead {
        var head = self
        let known = Set(self.attributes.metadata.map(\.name))
        head.attributes.metadata += details.headers.filter { !known.contains($0.name) }
        return head
    }

    /// Returns the head with the media type for a file of this name.
    package func named(_ name: ItemName) -> ObjectHead {
        var head = self
        head.attributes.contentType = name.mediaType(with: self.attributes)
        return head
    }
}

extension ItemName {
    /// Returns the media type for a file of this name.
    ///
    /// - Parameter attributes: The uploader's attributes, used if the name implies no type.
    package func mediaType(with attributes: ObjectAttributes?) -> String {
        MediaTypes.system.type(ofFileNamed: self.description, declared: attributes?.contentType)
            ?? MediaTypes.unknown
    }
}

extension Item {
    /// Returns the item's name, or the drive's if it is the root.
    package func displayName(in drive: BucketName) -> String {
        self.number == .root ? drive.text : self.name.description
    }

    /// The media type for the file's current name, or `nil` for a folder.
    package var mediaType: String? {
        self.file.map { self.name.mediaType(with: $0.head.attributes) }
    }

    /// Whether it is worth requesting a thumbnail, judging by the format.
    package var mayHaveThumbnail: Bool { self.format.decoder != nil }
}

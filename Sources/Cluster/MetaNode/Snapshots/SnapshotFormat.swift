import ClusterClient
import Consensus
import Primitives
import Wire

/// The limits and refusal codes of the calls that transfer a snapshot.
package enum SnapshotFormat {
    package static let maxPieceBytes = 1 << 20
    package static let maxFiles = 65_536
    package static let maxNameBytes = 255

    /// The codes with which these calls are refused.
    package enum Refusal {
        /// The node does not hold this snapshot.
        package static let unknown: UInt16 = 0x0130
        /// The file does not exist, or ends before the requested range.
        package static let outOfBounds: UInt16 = 0x0131
        package static let unreadable: UInt16 = 0x0132
        /// The node is not the leader, or the caller is not a member.
        package static let notHere: UInt16 = 0x0133
    }
}

/// A request for the list of a snapshot's files.
package struct SnapshotManifestRequest: WireMessage, Equatable {
    package let group: GroupID
    package let snapshot: SnapshotID

    package init(group: GroupID, snapshot: SnapshotID) {
        self.group = group
        self.snapshot = snapshot
    }

    package func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(1))
        writer.write(self.group.rawValue)
        writer.write(self.snapshot.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(1)
        self.group = GroupID(try reader.read())
        self.snapshot = SnapshotID(try reader.read())
    }
}

/// Asks the leader for a snapshot that reaches at least `notBefore`, where the caller's log starts.
package struct SnapshotWantedRequest: WireMessage, Equatable {
    package let group: GroupID
    package let notBefore: LogIndex

    package init(group: GroupID, notBefore: LogIndex) {
        self.group = group
        self.notBefore = notBefore
    }

    package func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(1))
        writer.write(self.group.rawValue)
        writer.write(self.notBefore.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(1)
        self.group = GroupID(try reader.read())
        self.notBefore = try reader.readIndex()
    }
}

/// The leader's answer to `SnapshotWantedRequest`.
package struct SnapshotWantedResponse: WireMessage, Equatable {
    /// The offer, or `nil` while the snapshot is being created.
    package let offer: SnapshotOffer?

    package init(offer: SnapshotOffer?) { self.offer = offer }

    package func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(1))
        writer.writeOptional(self.offer) { writer, offer in
            writer.write(offer.snapshot.rawValue)
            writer.write(offer.anchor.term.rawValue)
            writer.write(offer.anchor.index.rawValue)
            writer.write(offer.anchor.chain)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(1)
        self.offer = try reader.readOptional { reader throws(FormatError) in
            SnapshotOffer(
                snapshot: SnapshotID(try reader.read()),
                anchor: LogAnchor(
                    position: try reader.readPosition(),
                    chain: try reader.read()))
        }
    }
}

/// The files of a snapshot, in transfer order.
package struct SnapshotManifest: WireMessage, Equatable {
    package struct File: Equatable, Sendable {
        /// A file name without a path.
        package let name: String
        package let sizeBytes: UInt64
        /// The CRC-32C of the whole file.
        package let checksum: UInt32

        package init(name: String, sizeBytes: UInt64, checksum: UInt32) {
            self.name = name
            self.sizeBytes = sizeBytes
            self.checksum = checksum
        }
    }

    /// The snapshot's last entry.
    package let anchor: LogAnchor
    /// The files, sorted by their unique names.
    package let files: [File]

    package init(anchor: LogAnchor, files: [File]) {
        self.anchor = anchor
        self.files = files
    }

    package var sizeBytes: UInt64 { self.files.reduce(0) { $0 &+ $1.sizeBytes } }

    package func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(1))
        writer.write(self.anchor.term.rawValue)
        writer.write(self.anchor.index.rawValue)
        writer.write(self.anchor.chain)
        writer.writeArray(self.files) { writer, file in
            writer.writeString(file.name)
            writer.write(file.sizeBytes)
            writer.write(file.checksum)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(1)
        self.anchor = LogAnchor(
            position: try reader.readPosition(),
            chain: try reader.read())
        var last = ""
        self.files = try reader.readArray(field: "files", limit: SnapshotFormat.maxFiles) {
            reader throws(FormatError) in
            let at = reader.offset
            let name = try reader.readString(
                field: "file", limit: SnapshotFormat.maxNameBytes)
            // Reject duplicates and path traversal.
            guard name > last, !name.containsByte("/"), !name.utf8.contains(0), name != ".",
                name != ".."
            else { throw .invalid(field: "file", offset: at) }
            last = name
            return File(
                name: name, sizeBytes: try reader.read(), checksum: try reader.read())
        }
    }
}

/// A request for a byte range of one file of a snapshot.
package struct SnapshotPieceRequest: WireMessage, Equatable {
    package let group: GroupID
    package let snapshot: SnapshotID
    /// The file's position in the manifest.
    package let file: UInt32
    package let offset: UInt64
    /// At most `SnapshotFormat.maxPieceBytes`.
    package let count: UInt32

    package init(
        group: GroupID, snapshot: SnapshotID, file: UInt32, offset: UInt64, count: UInt32
    ) {
        self.group = group
        self.snapshot = snapshot
        self.file = file
        self.offset = offset
        self.count = count
    }

    package func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(1))
        writer.write(self.group.rawValue)
        writer.write(self.snapshot.rawValue)
        writer.write(self.file)
        writer.write(self.offset)
        writer.write(self.count)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(1)
        self.group = GroupID(try reader.read())
        self.snapshot = SnapshotID(try reader.read())
        self.file = try reader.read()
        self.offset = try reader.read()
        let at = reader.offset
        self.count = try reader.read()
        guard (1...UInt32(SnapshotFormat.maxPieceBytes)).contains(self.count) else {
            throw .invalid(field: "count", offset: at)
        }
    }
}

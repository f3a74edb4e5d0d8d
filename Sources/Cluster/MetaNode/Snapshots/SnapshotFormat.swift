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
@Wire package struct SnapshotManifestRequest: WireMessage, Equatable {
    package let group: GroupID
    package let snapshot: SnapshotID
}

/// Asks the leader for a snapshot that reaches at least `notBefore`, where the caller's log starts.
@Wire package struct SnapshotWantedRequest: WireMessage, Equatable {
    package let group: GroupID
    package let notBefore: LogIndex
}

/// The leader's answer to `SnapshotWantedRequest`.
@Wire package struct SnapshotWantedResponse: WireMessage, Equatable {
    /// The offer, or `nil` while the snapshot is being created.
    package let offer: SnapshotOffer?
}

/// The files of a snapshot, in transfer order.
@Wire package struct SnapshotManifest: WireMessage, Equatable {
    @Wire package struct File: WireMessage, Equatable {
        /// A file name without a path.
        @Limit(1...SnapshotFormat.maxNameBytes) package let name: String
        package let sizeBytes: UInt64
        /// The CRC-32C of the whole file.
        package let checksum: UInt32

        private var isWellFormed: Bool {
            // Reject path traversal.
            !self.name.containsByte("/") && !self.name.utf8.contains(0)
                && ![".", ".."].contains(self.name)
        }
    }

    /// The snapshot's last entry.
    package let anchor: LogAnchor
    /// The files, sorted by their unique names.
    @Limit(SnapshotFormat.maxFiles) package let files: [File]

    package var sizeBytes: UInt64 { self.files.reduce(0) { $0 &+ $1.sizeBytes } }

    private var isWellFormed: Bool {
        zip(self.files, self.files.dropFirst()).allSatisfy { $0.name < $1.name }
    }
}

/// A request for a byte range of one file of a snapshot.
@Wire package struct SnapshotPieceRequest: WireMessage, Equatable {
    package let group: GroupID
    package let snapshot: SnapshotID
    /// The file's position in the manifest.
    package let file: UInt32
    package let offset: UInt64
    @Limit(1...UInt32(SnapshotFormat.maxPieceBytes)) package let count: UInt32
}

import APIDocuments
import Synchronization

/// The uploads to drives that a client has begun, and that it isn't sending now.
///
/// Say that `a.mp4` is renamed to `b.mp4` at 80 % of its upload. The second upload takes the blocks
/// of the first, which nobody will finish, and which would count against the quota for a week. The
/// cluster can't tell it from the upload of an equal file that is still being sent. So the client
/// cancels it, once the drive has the content. If `a.mp4` exists after all, it then needs no parts.
final class InterruptedUploads: Sendable {
    /// Beyond it, the oldest is forgotten, and left to expire.
    private static let maxCount = 256

    /// A content and its destination.
    struct Key: Equatable, Sendable {
        let contentHash: [UInt8]
        private let destination: [String?]

        init(_ request: Requests.NewUpload, contentHash: [UInt8]) {
            self.contentHash = contentHash
            self.destination = [request.path, request.parentID, request.name, request.fileID]
        }
    }

    private let uploads = Mutex<[(key: Key, id: String)]>([])

    func add(_ id: String, for key: Key) {
        self.uploads.withLock { $0 = Array(($0 + [(key, id)]).suffix(Self.maxCount)) }
    }

    /// Forgets an upload, and returns its ID.
    func remove(_ key: Key) -> String? { self.remove { $0 == key }.last }

    /// Forgets the uploads of a content, and returns their IDs.
    func removeAll(of contentHash: [UInt8]) -> [String] {
        self.remove { $0.contentHash == contentHash }
    }

    private func remove(where matches: (Key) -> Bool) -> [String] {
        self.uploads.withLock { uploads in
            let ids = uploads.filter { matches($0.key) }.map { $0.id }
            uploads.removeAll { matches($0.key) }
            return ids
        }
    }
}

import Catalog
import IORuntime
import Primitives
import Synchronization

/// The files that were uploaded through this edge, and await their thumbnails. It is only a hint: a
/// file that is dropped gets its thumbnails when they are first requested.
final class NewFiles: Sendable {
    private static let maxFiles = 10_000
    private static let maxWait: Duration = .seconds(3_600)

    private struct State {
        var files: [DriveItem] = []
        var takesNewest = false
        var waiter: OneShot<Void>?
    }

    private let state = Mutex(State())

    /// Adds a stored file, unless it can't have thumbnails or the queue is full.
    func add(_ item: Item, in drive: BucketName) {
        if item.mayHaveThumbnail { self.add(DriveItem(item.number, in: drive)) }
    }

    /// Adds a file of a batch, unless it can't have thumbnails or the queue is full.
    func add(_ stored: PutFiles.Stored, _ file: NewFile, in drive: BucketName) {
        guard Item.thumbnailTypes.contains(stored.name.mediaType(with: file.attributes)) else {
            return
        }
        self.add(DriveItem(stored.number, in: drive))
    }

    private func add(_ file: DriveItem) {
        let waiter = self.state.withLock { state in
            if state.files.count < Self.maxFiles { state.files.append(file) }
            return state.waiter.take()
        }
        waiter?.send(())
    }

    /// Waits for a file, and returns `nil` if the task is cancelled. Only one task may call it.
    ///
    /// It alternates between the oldest and the newest file, since the first screen of a folder
    /// shows one end of an upload, and that of a timeline the other.
    func next(on loop: any EventLoop) async -> DriveItem? {
        while !Task.isCancelled {
            let waiter = OneShot<Void>()
            let file = self.state.withLock { state -> DriveItem? in
                guard !state.files.isEmpty else {
                    state.waiter = waiter
                    return nil
                }
                defer { state.takesNewest.toggle() }
                return state.takesNewest ? state.files.removeLast() : state.files.removeFirst()
            }
            if let file { return file }
            _ = await waiter.receive(on: loop, by: loop.now + Self.maxWait)
        }
        return nil
    }
}

extension Item {
    fileprivate static let thumbnailTypes: Set<String> = [
        "image/jpeg", "image/png", "image/gif", "image/webp", "image/tiff", "image/heic",
        "image/heif", "image/avif", "application/pdf", "video/mp4", "video/quicktime",
        "video/webm", "video/x-matroska", "video/x-msvideo",
    ]

    /// Whether it is worth requesting a thumbnail, judging by the media type.
    package var mayHaveThumbnail: Bool {
        self.mediaType.map(Self.thumbnailTypes.contains) ?? false
    }
}

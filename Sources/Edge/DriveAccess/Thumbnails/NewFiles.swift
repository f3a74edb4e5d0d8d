import Catalog
import IORuntime
import Primitives
import Synchronization

/// The files that were uploaded through this edge, and await their thumbnails. It is only a hint: a
/// file that is dropped gets its thumbnails when they are first requested.
///
/// Uploaders take turns, and each may fill only half of the space that the others have left.
package final class NewFiles: Sendable {
    private static let maxFiles = 20_000
    /// How long the turn of a busy uploader lasts.
    private static let busyPause: Duration = .milliseconds(250)
    private static let maxWait: Duration = .seconds(3_600)

    private struct Uploader {
        let context: TenantContext
        var files: [DriveItem] = []
        var takesNewest = false
    }

    private struct State {
        /// The tenants that have files, by name. Each has one claim in `turns`.
        var uploaders: [String: Uploader] = [:]
        var turns = FairQueue(capacity: 1, maxWaiting: .max)
        var lastTicket: UInt64 = 0
        var fileCount = 0
        var waiter: OneShot<Void>?

        mutating func enqueue(_ tenant: Tenant) {
            self.lastTicket += 1
            _ = self.turns.append(.init(ticket: self.lastTicket, tenant: tenant, size: 0, cost: 1))
        }
    }

    private let state = Mutex(State())

    package init() {}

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

    /// Adds a file for the current tenant, unless it has its share of the queue.
    package func add(_ file: DriveItem) {
        let (context, name) = (TenantContext.current, TenantContext.current.tenant.name)
        let waiter = self.state.withLock { state -> OneShot<Void>? in
            let count = state.uploaders[name]?.files.count ?? 0
            guard count < Self.maxFiles - state.fileCount else { return nil }
            if count == 0 { state.enqueue(context.tenant) }
            state.uploaders[name, default: Uploader(context: context.detached)].files.append(file)
            state.fileCount += 1
            return state.waiter.take()
        }
        waiter?.send(())
    }

    /// Calls `work` for each file on behalf of its uploader, who is charged the time that it takes,
    /// until the task is cancelled. Only one task may call it.
    ///
    /// It alternates between the oldest and the newest file, since the first screen of a folder
    /// shows one end of an upload, and that of a timeline the other.
    ///
    /// - Parameter isBusy: Whether an uploader passes its turn.
    package func forEach(
        on loop: any EventLoop, unless isBusy: (Tenant) -> Bool, _ work: (DriveItem) async -> Void
    ) async {
        while !Task.isCancelled {
            if let tenant = self.state.withLock({ $0.turns.first?.tenant }), isBusy(tenant) {
                let cost = Int(Self.busyPause / .milliseconds(1))
                self.state.withLock { $0.turns.charge(cost, to: tenant) }
                do { try await loop.sleep(for: Self.busyPause) } catch { return }
                continue
            }
            let waiter = OneShot<Void>()
            let next = self.state.withLock { state -> (DriveItem, TenantContext)? in
                guard let tenant = state.turns.popFirst()?.tenant,
                    var uploader = state.uploaders.removeValue(forKey: tenant.name)
                else {
                    state.waiter = waiter
                    return nil
                }
                let file =
                    uploader.takesNewest
                    ? uploader.files.removeLast() : uploader.files.removeFirst()
                uploader.takesNewest.toggle()
                state.fileCount -= 1
                if !uploader.files.isEmpty {
                    state.uploaders[tenant.name] = uploader
                    state.enqueue(tenant)
                }
                return (file, uploader.context)
            }
            guard let (file, context) = next else {
                _ = await waiter.receive(on: loop, by: loop.now + Self.maxWait)
                continue
            }
            let began = loop.now
            await context.run { await work(file) }
            let cost = Int((loop.now - began) / .milliseconds(1))
            self.state.withLock { $0.turns.charge(cost, to: context.tenant) }
        }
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

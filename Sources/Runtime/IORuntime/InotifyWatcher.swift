import CLinux
import Glibc
import Synchronization

/// Watches the folders of a `PosixFolderTree` with inotify(7).
final class InotifyWatcher: FolderWatcher {
    private static let readBytes = 64 << 10
    /// The size of an `inotify_event` without its name.
    private static let headerBytes = 16

    private struct Instance {
        let descriptor: SharedDescriptor
        /// A duplicate that the loop owns. The first `next` creates it, because it runs there.
        var reader: Descriptor?
    }

    private let tree: PosixFolderTree
    private let loop: EpollLoop
    private let instance: Mutex<Instance?>

    init?(_ tree: PosixFolderTree, on loop: EpollLoop) {
        let number = holdfast_inotify_create()
        guard number >= 0 else { return nil }
        self.tree = tree
        self.loop = loop
        self.instance = Mutex(Instance(descriptor: SharedDescriptor(adopting: number)))
    }

    deinit { self.close() }

    func close() { self.instance.withLock { $0.take() }?.reader?.close() }

    func add(_ folder: [UInt8]) throws(FileError) -> Int32? {
        guard let inotify = self.instance.withLock({ $0?.descriptor }) else { return nil }
        let watch = try inotify.use { inotify throws(FileError) in
            try self.tree.folder(folder).use { holdfast_inotify_add(inotify, $0, folder.isEmpty) }
        }
        // `nil` means that the folder can't be watched: the kernel's limit on watches or its memory
        // is exhausted, or /proc is missing. The watch is added through /proc/self/fd, and the
        // folder is open, so ENOENT can't be about the folder.
        if watch == -ENOSPC || watch == -ENOMEM || watch == -ENOENT { return nil }
        try self.tree.check(watch, "inotify_add_watch", folder)
        return watch
    }

    func remove(_ watch: Int32) {
        self.instance.withLock { instance in
            if let instance { holdfast_inotify_remove(instance.descriptor.number, watch) }
        }
    }

    func next() async -> [FolderEvent] {
        await withTaskCancellationHandler {
            await self.loop.run {
                do throws(StreamError) { return try await self.read() } catch { return [] }
            }
        } onCancel: {
            self.close()
        }
    }

    private func read() async throws(StreamError) -> [FolderEvent] {
        let reader = try self.instance.withLock { instance throws(StreamError) in
            guard let open = instance else { throw .closed }
            if let reader = open.reader { return reader }
            let copy = holdfast_duplicate(open.descriptor.number)
            guard copy >= 0 else { throw .system(call: "dup", errno: -copy) }
            let reader = try Descriptor(adopting: copy, on: self.loop)
            instance?.reader = reader
            return reader
        }
        while true {
            try await reader.ready(.reading, by: .never)
            let bytes = [UInt8](unsafeUninitializedCapacity: Self.readBytes) { buffer, count in
                count = max(0, Glibc.read(reader.number, buffer.baseAddress, Self.readBytes))
            }
            // A short read doesn't mean that the queue is empty, because events aren't split.
            reader.tried(.reading, moved: bytes.count, wanted: max(bytes.count, 1))
            let events = bytes.withUnsafeBytes(Self.events)
            if !events.isEmpty { return events }
        }
    }

    private static func events(in bytes: UnsafeRawBufferPointer) -> [FolderEvent] {
        var events: [FolderEvent] = []
        var offset = 0
        while offset + Self.headerBytes <= bytes.count {
            let watch = bytes.loadUnaligned(fromByteOffset: offset, as: Int32.self)
            let mask = bytes.loadUnaligned(fromByteOffset: offset + 4, as: UInt32.self)
            let length = Int(bytes.loadUnaligned(fromByteOffset: offset + 12, as: UInt32.self))
            let name = bytes[(offset + Self.headerBytes)...].prefix(length).prefix { $0 != 0 }
            offset += Self.headerBytes + length
            if holdfast_inotify_is_overflow(mask) {
                events.append(.overflow)
            } else if !name.isEmpty {
                let event =
                    holdfast_inotify_is_close(mask) ? FolderEvent.closed : FolderEvent.changed
                events.append(event(watch, Array(name)))
            }
        }
        return events
    }
}

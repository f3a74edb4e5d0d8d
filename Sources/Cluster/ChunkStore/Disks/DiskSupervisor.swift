import ChunkProtocol
import IORuntime
import Primitives
import Synchronization
import Telemetry

/// Opens a disk's store whenever the disk is there and works, probes it, and closes it when it
/// fails. It may hang with its disk, so nothing waits for it without a deadline.
struct DiskSupervisor: Sendable {
    let disk: ChunkDisk
    let set: DiskSet

    /// A disk that was frozen or remounted read-only still answers reads.
    private static let writeProbePeriod = Duration.seconds(20)
    private static let maxRetryDelay = Duration.seconds(600)

    private var files: any FileSystem { self.set.environment.files }
    private var indexPath: String { self.set.directory + "/" + self.disk.id }

    /// Runs until it is cancelled.
    func run() async {
        var delays = Backoff(from: DiskSet.probePeriod, upTo: Self.maxRetryDelay)
        var (isFirst, retry) = (true, self.set.loop.now)
        repeat {
            let path = await self.locate(isFirst: isFirst)
            isFirst = false
            guard let path else {
                // The operator is working on it.
                delays.reset()
                retry = self.set.loop.now
                continue
            }
            guard self.set.loop.now >= retry, let mode = await self.probe(path, writes: true) else {
                continue
            }
            let began = self.set.loop.now
            if let store = await self.open(path, mode) { await self.serve(store, at: path) }
            if self.set.loop.now - began > Self.maxRetryDelay { delays.reset() }
            retry = self.set.loop.now + delays.next()
        } while await self.set.pause(DiskSet.probePeriod)
        self.disk.state.withLock { $0.isClosed = true }
    }

    /// Looks at the disk's listed path, and returns where any supervisor has last seen the disk.
    private func locate(isFirst: Bool) async -> String? {
        let (listed, id) = (self.disk.state.withLock { $0.entry.path }, self.disk.id)
        var (found, failure): (String?, String?)
        do {
            found = try await self.disk.lane.run {
                if isFirst { try self.recreateIfDeleted(listed) }
                return try DiskList.id(at: listed, self.files)
            }
        } catch { failure = "\(error)" }
        let path = self.set.state.withLock { state in
            state.sightings[listed] = found
            return found == id ? listed : state.sightings.filter { $0.value == id }.keys.min()
        }
        self.disk.state.withLock { $0.path = path ?? listed }
        if path == nil { self.disk.takeOffline(failure ?? "not mounted", isBroken: failure != nil) }
        return path
    }

    /// Replaces the default directory if it has been deleted, and was never a disk of its own.
    private func recreateIfDeleted(_ path: String) throws(FileError) {
        let data = self.set.settings.store.directory
        guard path == data + "/chunks", try self.files.kind(path) == nil,
            try self.files.status(self.indexPath + ".mounted") == nil
        else { return }
        self.set.logger.warning("the chunk directory is gone: refilling it from the other nodes")
        self.set.noteLoss()
        try self.files.makeDirectory(path + ".new")
        try self.files.replace(
            DiskList.marker(of: self.disk.id, at: path + ".new"),
            with: self.files.contents(of: data + "/node"))
        try self.files.rename(path + ".new", to: path)
        try self.files.syncDirectory(data)
    }

    /// Checks the marker, and takes the disk offline if that fails. A write changes no byte, and
    /// creates no file, so it can't reach the file system under a mount point.
    ///
    /// - Returns: How the disk's files can be opened, or `nil` if it is offline.
    private func probe(_ path: String, writes: Bool) async -> FileMode? {
        let marker = DiskList.marker(of: self.disk.id, at: path)
        do throws(FileError) {
            return try await self.disk.lane.run { () throws(FileError) -> FileMode in
                try self.access(to: marker, writes: writes)
            }
        } catch {
            switch error {
            case .full: return .update
            case .notFound: self.disk.takeOffline("not mounted", isBroken: false)
            case .exists, .system: self.disk.takeOffline("\(error)", isBroken: true)
            }
            return nil
        }
    }

    private func access(to marker: String, writes: Bool) throws(FileError) -> FileMode {
        do throws(FileError) {
            let file = try self.files.open(marker, .update)
            defer { file.close() }
            guard writes else { return .update }
            // Every marker begins with this word, so the write leaves it as it is.
            try file.write(Array("cluster".utf8), at: 0)
            try file.sync()
            return .update
        } catch {
            guard error.isReadOnly else { throw error }
        }
        // A file system also turns read-only when its device dies, which the page cache would hide.
        let file = try self.files.open(marker, .read)
        defer { file.close() }
        _ = try file.readDirectly(1, at: 0)
        return .read
    }

    private func open(_ path: String, _ mode: FileMode) async -> ChunkStore? {
        let (set, disk) = (self.set, self.disk)
        var settings = set.settings.store
        (settings.directory, settings.indexDirectory) = (path, self.indexPath)
        settings.marker = DiskList.marker(of: disk.id, at: path)
        settings.isReadOnly = mode == .read
        disk.state.withLock { state in
            (state.cause, state.isBroken, state.unreadable) = (nil, false, [])
            if state.isSuspect || mode == .read { settings.bypassesPageCache = true }
        }
        // Rebuilding an index takes hours, so only probes can tell it from a hang.
        let probes = set.loop.spawn {
            while await set.pause(Self.writeProbePeriod),
                await self.probe(path, writes: true) != nil
            {}
        }
        var store: ChunkStore?
        do throws(ChunkStoreError) {
            store = try await ChunkStore.open(
                settings, in: set.environment, loop: set.loop, stores: set.stores, lane: disk.lane,
                intake: set.intake, registry: set.registry, clock: set.clock,
                failed: { reason in
                    if let reason { disk.takeOffline(reason, isBroken: true) }
                    await self.markSuspect()
                }, progress: { left in disk.state.withLock { $0.segmentsLeft = left } })
        } catch {
            disk.takeOffline("\(error)", isBroken: true)
            disk.state.withLock { $0.isSuspect = true }
        }
        probes.cancel()
        await probes.finished()
        return store
    }

    /// Keeps a store in service until it fails or the task is cancelled, and closes it.
    private func serve(_ store: ChunkStore, at path: String) async {
        // A rebuild skips what a failing disk can't read.
        let mayHaveSkipped = store.findings.isRebuild && store.settings.bypassesPageCache
        if store.findings.hasLostChunks || mayHaveSkipped { await self.set.noteLossDurably() }
        if store.findings.torn > 0 {
            self.set.logger.warning(
                "found corrupt chunks; they will be read from other replicas",
                ["path": path, "chunks": store.findings.torn])
        }
        let isSeparate = await self.disk.lane.run { () -> Bool in
            do {
                return try self.files.status(path)?.device
                    != self.files.status(self.set.directory)?.device
            } catch { return true }
        }
        // If this directory is missing at a later start, its disk may just not be mounted. The flag
        // keeps `recreateIfDeleted` from refilling it on the metadata disk.
        if isSeparate { await self.set.setFlag(self.disk.id + ".mounted", to: true) }
        await self.rehearseWrite(store.files)
        await self.measure(store)
        self.disk.state.withLock { if $0.cause == nil { ($0.store, $0.isNew) = (store, false) } }
        await self.watch(store, at: path, isSeparate: isSeparate)
        self.disk.state.withLock { $0.store = nil }
        // In a task of its own, because a cancelled one can't sleep.
        await self.set.loop.spawn {
            while self.disk.state.withLock({ $0.calls > 0 }) {
                _ = await self.set.pause(.milliseconds(50))
            }
            await store.close()
        }.finished()
    }

    /// Keeps a disk offline that can't store chunks. A full or read-only one still serves reads.
    private func rehearseWrite(_ files: SegmentFiles) async {
        guard !files.isReadOnly else { return }
        do throws(FileError) {
            try await self.disk.lane.run { () throws(FileError) in try files.rehearseWrite() }
        } catch {
            if case .full = error { return }
            if error.isReadOnly { return files.turnReadOnly() }
            self.disk.takeOffline("\(error)", isBroken: true)
        }
    }

    /// Probes an open store's disk. Returns when the store must be closed.
    private func watch(_ store: ChunkStore, at path: String, isSeparate: Bool) async {
        var due = self.set.loop.now + Self.writeProbePeriod
        var isReadOnly = false
        while await self.set.pause(DiskSet.probePeriod) {
            let (isOpen, isWanted) = self.disk.state.withLock { state in
                defer { state.needsWriteProbe = false }
                return (state.store != nil, state.needsWriteProbe)
            }
            let writes = isWanted || isReadOnly || isSeparate && self.set.loop.now >= due
            if writes { due = self.set.loop.now + Self.writeProbePeriod }
            guard isOpen, let mode = await self.probe(path, writes: writes) else { return }
            // It is writable again. A write may have been cut short, so the store must recover.
            if isReadOnly, mode == .update { return }
            if !isReadOnly, mode == .read || store.files.isReadOnly {
                isReadOnly = true
                store.files.turnReadOnly()
                self.set.logger.error("a chunk disk is read-only", ["path": path])
                await self.markSuspect()
            }
            if await self.isRemounted(path, mode) {
                return self.disk.takeOffline("it was remounted", isBroken: false)
            }
            await self.measure(store)
        }
    }

    /// Returns whether the open store's lock isn't the one at the path. A disk that was plugged in
    /// again between two probes has its marker, but the store's files are those of the old mount.
    private func isRemounted(_ path: String, _ mode: FileMode) async -> Bool {
        await self.disk.lane.run { () -> Bool in
            do {
                let lock = try self.files.open(path + "/lock", mode)
                defer { lock.close() }
                return try lock.tryLock()
            } catch { return false }
        }
    }

    private func markSuspect() async {
        self.disk.state.withLock { $0.isSuspect = true }
        await self.set.setFlag(self.disk.id + DiskSet.suspectSuffix, to: true)
    }

    private func measure(_ store: ChunkStore) async {
        let status = await store.status()
        self.disk.state.withLock { $0.status = status }
    }
}

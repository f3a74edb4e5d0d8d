import IORuntime
import OrderedStorage

/// A locked store directory whose index is up to date. Opening blocks.
struct OpenedStore: Sendable {
    let files: SegmentFiles
    let index: ChunkIndex
    let lock: any File
    let findings: SegmentScan.Findings

    init(
        _ settings: ChunkStoreSettings, _ fileSystem: any FileSystem, _ stores: any StoreFactory
    ) throws(ChunkStoreError) {
        let segments = settings.directory + "/segments"
        self.files = SegmentFiles(files: fileSystem, directory: segments, marker: settings.marker)
        let isLocked: Bool
        do throws(FileError) {
            try self.files.checkMarker()
            for path in [segments, settings.indexDirectory] {
                try fileSystem.makeDirectoryDurably(path)
            }
            self.lock = try fileSystem.open(settings.directory + "/lock", .openOrCreate)
            isLocked = try self.lock.tryLock()
            try fileSystem.syncDirectory(segments)
            try fileSystem.syncDirectory(settings.directory)
            if settings.marker == nil { try fileSystem.syncDirectory(settings.directory + "/..") }
        } catch { throw .file("\(error)") }
        guard isLocked else { throw .inUse(directory: settings.directory) }
        let directory = settings.indexDirectory
        do throws(SegmentScan.Failure) {
            do throws(SegmentScan.Failure) {
                (self.index, self.findings) = try Self.index(
                    directory, settings, stores, self.files)
            } catch {
                guard case .index(.corrupt) = error else { throw error }
                // The index can be rebuilt from the segments.
                do throws(FileError) { try fileSystem.removeTree(directory) } catch {
                    throw .file(error)
                }
                (self.index, self.findings) = try Self.index(
                    directory, settings, stores, self.files)
            }
        } catch {
            switch error {
            case .file(let failure): throw .file("\(failure)")
            case .index(let failure): throw .index("\(failure)")
            }
        }
    }

    /// Opens the index and brings it up to date.
    private static func index(
        _ directory: String, _ settings: ChunkStoreSettings, _ stores: any StoreFactory,
        _ files: SegmentFiles
    ) throws(SegmentScan.Failure) -> (ChunkIndex, SegmentScan.Findings) {
        let store: any OrderedStore
        do throws(StoreError) { store = try stores.open(directory, ChunkIndex.options) } catch {
            throw .index(error)
        }
        let index = ChunkIndex(store: store)
        do throws(SegmentScan.Failure) {
            let scan = SegmentScan(
                files: files, index: index, bypassesPageCache: settings.bypassesPageCache)
            return (index, try scan.run())
        } catch {
            store.close()
            throw error
        }
    }
}

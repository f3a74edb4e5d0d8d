import IORuntime
import OrderedStorage
import Primitives

/// Opens simulated stores on a machine's disk, for its current process.
package struct SimulatedStoreFactory: StoreFactory {
    private let node: SimulatedNode
    private var files: SimulatedFileSystem { self.node.environment.fileSystem }

    package init(_ node: SimulatedNode) { self.node = node }

    package func open(
        _ directory: String, _ options: StoreOptions
    ) throws(StoreError) -> any OrderedStore {
        try options.check()
        let medium = try self.medium(in: directory)
        if medium.holderGeneration == self.files.generation {
            throw .device("the store in \(directory) is already open")
        }
        return SimulatedStore(self.files, directory, medium, options)
    }

    /// Opens a copy of the directory's durable pairs, or of its checkpoint.
    package func openReadOnly(
        _ directory: String, _ options: StoreOptions
    ) throws(StoreError) -> any OrderedStore {
        try options.check()
        var contents = self.files.disk.tree.directory(directory)?.store?.contents
        if contents == nil { contents = try self.contents(of: directory) }
        guard let contents else { throw .device("\(directory) has no store") }
        return SimulatedStore(self.files, directory, StoreMedium(contents), options)
    }

    /// Returns the directory's existing store, or loads a checkpoint, or creates an empty store.
    private func medium(in directory: String) throws(StoreError) -> StoreMedium {
        let hadMarker = try self.prepare(directory)
        guard let entry = self.files.disk.tree.directory(directory) else {
            throw .device("\(directory) is missing")
        }
        // A directory without a marker is not a store, whatever else it contains.
        if let medium = entry.store, hadMarker {
            // A power cut may have torn the checkpoint's files.
            if medium.mustCheckFiles, try self.contents(of: directory) == nil {
                throw .corrupt("\(directory) has lost its data file")
            }
            return medium
        }
        let contents = try self.contents(of: directory)
        if hadMarker, contents == nil {
            // The store's creator was killed, perhaps before it had synced the marker's name.
            // RocksDB syncs its directory whenever it opens a store.
            do throws(FileError) { try self.files.syncDirectory(directory) } catch {
                throw StoreError(error)
            }
        }
        let medium = StoreMedium(contents)
        self.files.disk.tree.storeChanged(
            fromBytes: entry.store?.sizeBytes ?? 0, toBytes: medium.sizeBytes)
        entry.store = medium
        return medium
    }

    /// Creates the directory and its marker if needed, and returns whether the marker existed.
    private func prepare(_ directory: String) throws(StoreError) -> Bool {
        do throws(FileError) {
            try self.files.makeDirectory(directory)
            if try self.files.status("\(directory)/\(StoreFormat.markerName)") != nil {
                return true
            }
            try self.files.writeStoreMarker(in: directory)
            return false
        } catch {
            throw StoreError(error)
        }
    }

    /// Reads a checkpoint, or returns `nil` if the directory doesn't contain one.
    private func contents(of directory: String) throws(StoreError) -> StoreContents? {
        let path = "\(directory)/\(StoreFormat.pairsName)"
        let bytes: [UInt8]
        do throws(FileError) {
            if try self.files.status(path) == nil { return nil }
            bytes = try self.files.contents(of: path, limit: .max)
        } catch {
            throw StoreError(error)
        }
        do throws(FormatError) {
            return try StoreFormat.decode(bytes)
        } catch {
            throw .corrupt("\(path): \(error)")
        }
    }
}

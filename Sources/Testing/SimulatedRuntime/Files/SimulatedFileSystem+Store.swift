import IORuntime
import OrderedStorage
import Primitives

/// File system operations for simulated stores.
extension SimulatedFileSystem {
    func confine() { self.simulator.confine() }

    func beginStoreOperation(_ operation: SimulatedDisk.Operation) -> Bool {
        self.simulator.noteBlockingCall("I/O", "an ordered store")
        return self.disk.begin(operation, by: self.generation)
            && self.disk.serve(operation, in: "an ordered store") == nil
    }

    func drawUncachedLookup() -> Bool {
        self.disk.generator.chance(self.disk.conditions.uncachedLookupProbability)
    }

    /// Durably marks a directory as a store.
    func writeStoreMarker(in directory: String) throws(FileError) {
        try self.writeDurably("\(directory)/\(StoreFormat.markerName)", StoreFormat.marker)
        try self.syncDirectory(directory)
    }

    /// Durably writes a store's contents into a new directory.
    ///
    /// - Parameter isCorrupt: Whether the store has a corrupt pair, which the copy keeps.
    func writeStoreCheckpoint(
        _ contents: StoreContents, isCorrupt: Bool, in directory: String
    ) throws(FileError) {
        if try self.status(directory) != nil { throw .exists(path: directory) }
        try self.makeDirectory(directory)
        var bytes = StoreFormat.encode(contents)
        if isCorrupt { bytes[bytes.count / 2] ^= 1 }
        try self.writeDurably("\(directory)/\(StoreFormat.pairsName)", bytes)
        try self.writeStoreMarker(in: directory)
        let slash = directory.lastByteIndex(of: "/") ?? directory.startIndex
        try self.syncDirectory(slash == directory.startIndex ? "/" : String(directory[..<slash]))
    }

    private func writeDurably(_ path: String, _ bytes: [UInt8]) throws(FileError) {
        let file = try self.open(path, .openOrCreate)
        defer { file.close() }
        try file.truncate(to: 0)
        try file.write(bytes, at: 0)
        try file.sync()
    }
}

extension StoreError {
    init(_ error: FileError) {
        switch error {
        case .full(let path): self = .full(path)
        case .notFound(let path): self = .corrupt("\(path) is missing")
        case .exists(let path): self = .misuse("\(path) already exists")
        case .system(let call, let path, let errno):
            self = .device("\(call) of \(path): errno \(errno)")
        }
    }
}

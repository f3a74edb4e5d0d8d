import OrderedStorage

/// A checker that watches the disks of all machines. Nothing that it reads affects the run.
package protocol DiskObserver {
    func synced(_ path: String, on disk: SimulatedDisk)
    func wrote(
        _ batch: WriteBatch, to store: SimulatedStore, in directory: String, on disk: SimulatedDisk)
}

/// The part of a file that would survive a power cut.
package struct DurableFile {
    /// The path on its disk, without the mount point.
    package let path: String
    let file: DiskFile

    package var syncCount: Int { self.file.content.syncCount }
    package var sizeBytes: Int { self.file.content.durableSize }

    /// Returns the page at an aligned offset, or `nil` for a hole.
    package func page(at offset: Int) -> [UInt8]? {
        self.file.content.durablePage(offset / PagedContent.pageBytes)
    }
}

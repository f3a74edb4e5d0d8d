/// The features and limits of the file system under a `SimulatedFolderTree`. The default is ext4.
package struct FolderConditions: Sendable, Equatable {
    /// The step of file times: a kernel tick on ext4, a second on HFS+, and two on FAT.
    package var timeResolution = Duration.milliseconds(1)
    package var hasBirthTimes = true
    /// Whether a new file gets the inode number that was freed last.
    package var reusesInodes = true
    /// What is added to the inode numbers that programs see. Changing it gives files the former
    /// numbers of others, as a remount or a cache eviction does under FUSE.
    package var inodeOffset: UInt64 = 0
    /// The inode number of a folder that is a subvolume, as on btrfs.
    package var subvolume: UInt64?
    /// Whether names that differ only in case or Unicode spelling are the same name.
    package var foldsCase = false
    /// Whether `FolderTree.exchange` works.
    package var canExchange = true
    /// The most folders that a watcher can watch. With 0, there is no watcher.
    package var maxWatches = Int.max
    /// The most events that a watcher queues before it overflows.
    package var maxQueuedEvents = 16_384
    /// The probability that an event is lost without an overflow, as are those of writes through
    /// mmap(2) or on an NFS server.
    package var eventLossProbability = 0.0

    /// Whether the file system admits that it may lose events, as NFS and FUSE do by their type.
    package var isRemote = false

    package init() {}
}

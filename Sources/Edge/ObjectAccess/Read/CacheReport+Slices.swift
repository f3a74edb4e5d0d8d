import ClusterClient

extension CacheReport {
    /// Reads the current numbers of a process.
    package init(_ slices: SliceReader) {
        let status = slices.status
        self.init()
        self.memory = Tier(reads: status.memory.hits, bytes: status.memory.hitBytes)
        self.disk = Tier(reads: status.disk.hits, bytes: status.disk.hitBytes)
        self.origin = Tier(reads: status.misses, bytes: status.missBytes)
        self.diskUsedBytes = status.disk.usedBytes
        self.diskLimitBytes = status.disk.capacityBytes
    }
}

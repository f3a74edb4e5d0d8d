@_spi(Testing) import SyncPlan

/// Checks that a share's readers get a content only if the user of one device has put it there.
struct ModelAudience {
    /// For each content, the inodes of the folders that the user has had it in, at any depth.
    private var shown: [Int: Set<UInt64>] = [:]
    /// For each reader, the inodes that the folders which name them have had on the disk.
    private var inodes: [String: Set<UInt64>] = [:]
    /// The contents that the user has let move along, or that somebody else has written.
    var excused: Set<Int> = []

    /// Begins with a device that is in sync.
    init(_ device: ModelDevice, _ server: ModelTree) {
        self.noteContents(of: device.disk, since: ModelTree())
        self.noteFolders(of: device, on: server)
    }

    /// Notes what the user's edit has written or moved. What the agent has moved doesn't count.
    mutating func noteContents(of disk: ModelTree, since old: ModelTree) {
        for (inode, item) in disk.items {
            guard let value = item.value else { continue }
            let before = old.items[inode]?.value == value ? old.above(inode) : []
            self.shown[value, default: []].formUnion(Set(disk.above(inode)).subtracting(before))
        }
    }

    mutating func noteFolders(of device: ModelDevice, on server: ModelTree) {
        for (number, item) in server.items {
            guard let inode = device.trees.entry(withNumber: number)?.localStamp?.inode else {
                continue
            }
            for reader in item.readers { self.inodes[reader, default: []].insert(inode) }
        }
    }

    func check(_ server: ModelTree) throws {
        for (number, item) in server.items {
            guard let value = item.value, !self.excused.contains(value) else { continue }
            for reader in server.readers(of: number)
            where self.inodes[reader]?.isDisjoint(with: self.shown[value] ?? []) != false {
                throw Violation("a reader gets what the user never put there: \(reader), \(value)")
            }
        }
    }
}

@_spi(Testing) import SyncPlan

/// Checks that the server has a content below a folder only if a device's disk has had it there.
struct ModelAudience {
    /// For each content, the inodes of the folders that have had it, at any depth.
    private var shown: [Int: Set<UInt64>] = [:]
    /// For each folder on the server, the inodes that it has had on the disk.
    private var inodes: [UInt64: Set<UInt64>] = [:]

    /// Begins with a device that is in sync.
    init(_ device: ModelDevice, _ server: ModelTree) {
        self.noteContents(of: device.disk)
        self.noteFolders(of: device, on: server)
    }

    mutating func noteContents(of disk: ModelTree) {
        for (inode, item) in disk.items {
            if let value = item.value {
                self.shown[value, default: []].formUnion(disk.above(inode))
            }
        }
    }

    mutating func noteFolders(of device: ModelDevice, on server: ModelTree) {
        for (number, item) in server.items where item.isFolder {
            guard let inode = device.trees.entry(withNumber: number)?.localStamp?.inode else {
                continue
            }
            self.inodes[number, default: []].insert(inode)
        }
    }

    func check(_ server: ModelTree) throws {
        for (number, item) in server.items {
            guard let value = item.value else { continue }
            for folder in server.above(number)
            where self.inodes[folder]?.isDisjoint(with: self.shown[value] ?? []) != false {
                throw Violation("\(server.path(of: folder)) has \(value), which was never there")
            }
        }
    }
}

extension ModelTree {
    /// Returns the folders above an item, except the root.
    fileprivate func above(_ number: UInt64) -> [UInt64] {
        Array(sequence(first: number) { self.items[$0]?.parent }.dropFirst().dropLast())
    }
}

/// Follows the files and folders on the only writer's disk through renames and edits.
struct TrackedFolder {
    /// An item as the disk lists it.
    struct Listed {
        let item: SyncItem
        /// The inode numbers of the folders above it and its own, combined with any birth times.
        let inodes: [UInt64]
    }

    struct Node {
        /// A number that stays with a file or folder. Later ones have higher numbers.
        let id: Int
        /// The IDs of the folders above it, from the top, and its own.
        let chain: [Int]
        let item: SyncItem
    }

    let hasBirthTimes: Bool
    private(set) var nodes: [Node] = []
    private(set) var nextID = 1
    /// The files that have ever had each edit.
    private(set) var holders: [Int: Set<Int>] = [:]
    /// The files and folders that have ever had each path.
    private(set) var occupants: [String: Set<Int>] = [:]
    /// The chain of each node when it was last seen.
    private var chains: [Int: [Int]] = [:]
    private var ids: [UInt64: Int] = [:]

    init(hasBirthTimes: Bool) { self.hasBirthTimes = hasBirthTimes }

    mutating func update(_ listing: [Listed]) {
        for inode in listing.compactMap(\.inodes.last) where self.ids[inode] == nil {
            self.ids[inode] = self.nextID
            self.nextID += 1
        }
        let ids = self.ids
        self.nodes = listing.map { listed in
            let chain = listed.inodes.compactMap { ids[$0] }
            return Node(id: chain.last ?? 0, chain: chain, item: listed.item)
        }
        for node in self.nodes {
            self.chains[node.id] = node.chain
            self.occupants[node.item.path, default: []].insert(node.id)
            if let edit = node.item.edit { self.holders[edit, default: []].insert(node.id) }
        }
    }

    /// Records a deletion, after which the inode number may be another file's. If that file also
    /// has the same birth time, because times are coarse, nobody can tell the two apart.
    mutating func retire(inode: UInt64) { if !self.hasBirthTimes { self.ids[inode] = nil } }

    /// Returns the folders that would be above a deleted edit if it came back to its folder.
    func formerFolders(of edit: Int) -> [Int] {
        (self.holders[edit] ?? []).flatMap { holder in
            let above = self.chains[holder]?.dropLast() ?? []
            return self.nodes.filter { above.contains($0.id) }.flatMap(\.chain)
        }
    }
}

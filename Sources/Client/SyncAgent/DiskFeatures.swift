import IORuntime
import Primitives

/// What a folder's file system can store. It is found by trying, since FUSE hides the type.
struct DiskFeatures {
    /// The characters that FAT and exFAT don't allow in names.
    static let reserved = #""*:<>?\|"#

    let hasPermissions: Bool
    /// Whether a file's stamp shows a write even if the program restores the modification time.
    let hasChangeTimes: Bool
    /// Whether an inode identifies a file. Without a birth time, its number may have been reused.
    /// File systems without permissions make up the numbers, and reuse them after a remount.
    let trustsInodes: Bool
    /// Whether a write through a memory mapping can leave all times unchanged, as on tmpfs.
    let hidesMappedWrites: Bool
    /// Whether the umask makes the folders that the agent creates owner-only.
    let createsPrivateFolders: Bool
    /// Whether only this machine writes to the disk, so that events report every change.
    let isLocal: Bool
    /// The space that downloads leave free: a twentieth of the disk, from 72 MiB to 1 GiB. On a
    /// full disk, other programs fail to save. The sync state needs 64 MiB even to be opened.
    let reservedBytes: UInt64
    private var allowsReserved = true

    init(_ tree: any FolderTree, _ files: any FileSystem) throws(FileError) {
        self.isLocal = tree.isLocal()
        let diskBytes = try files.space(tree.pinnedPath()).totalBytes
        self.reservedBytes = min(max(diskBytes / 20, 72 << 20), 1 << 30)
        self.hasPermissions = [true, false].allSatisfy { bit in
            do {
                try tree.setExecutable(StatePath.clock, bit)
                return try tree.status(StatePath.clock)?.isExecutable == bit
            } catch { return false }
        }
        let now = try tree.touch(StatePath.clock)
        try tree.setModified(StatePath.clock, nanoseconds: now / 2)
        let status = try tree.status(StatePath.clock)
        self.hasChangeTimes = status?.changedNanoseconds != status?.modifiedNanoseconds
        self.trustsInodes = self.hasPermissions && status?.identity.createdNanoseconds != 0
        self.createsPrivateFolders =
            try tree.status(Array(StatePath.temporary.utf8))?.isOwnerOnly == true
        self.hidesMappedWrites = try tree.hidesMappedWrites(probing: StatePath.clock)
        guard !self.hasChangeTimes else { return }
        // The first scan removes the file.
        let probe = Array("\(StatePath.temporary)/\(Self.reserved)".utf8)
        do { try tree.open(probe, .openOrCreate).close() } catch { self.allowsReserved = false }
    }

    func allows(_ name: String) -> Bool {
        self.allowsReserved || !name.utf8.contains(where: Self.reserved.utf8.contains)
    }
}

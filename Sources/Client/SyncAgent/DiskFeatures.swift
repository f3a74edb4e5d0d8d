import IORuntime
import Primitives

/// What a folder's file system can store. It is found by trying, since FUSE hides the type.
struct DiskFeatures {
    /// The characters that FAT and exFAT don't allow in names.
    static let reserved = #""*:<>?\|"#
    private static let maxMountTableBytes = 1 << 20

    let hasPermissions: Bool
    /// Whether a file's stamp shows a write even if the program restores the modification time.
    let hasChangeTimes: Bool
    /// Whether a write through a memory mapping can leave all times unchanged, as on tmpfs.
    let hidesMappedWrites: Bool
    /// Whether the umask makes the folders that the agent creates owner-only.
    let createsPrivateFolders: Bool
    private var allowsReserved = true

    init(_ tree: any FolderTree, _ files: any FileSystem) throws(FileError) {
        self.hasPermissions = [true, false].allSatisfy { bit in
            do throws(FileError) {
                try tree.setExecutable(StatePath.clock, bit)
                return try tree.status(StatePath.clock)?.isExecutable == bit
            } catch { return false }
        }
        let now = try tree.touch(StatePath.clock)
        try tree.setModified(StatePath.clock, nanoseconds: now / 2)
        let status = try tree.status(StatePath.clock)
        self.hasChangeTimes = status?.changedNanoseconds != status?.modifiedNanoseconds
        self.createsPrivateFolders =
            try tree.status(Array(StatePath.temporary.utf8))?.isOwnerOnly == true
        self.hidesMappedWrites = Self.isInMemory(status?.device ?? 0, files)
        guard !self.hasChangeTimes else { return }
        // The first scan removes the file.
        let probe = Array("\(StatePath.temporary)/\(Self.reserved)".utf8)
        do { try tree.open(probe, .openOrCreate).close() } catch { self.allowsReserved = false }
    }

    /// Looks up the type of a device's file system. See proc_pid_mountinfo(5).
    private static func isInMemory(_ device: UInt64, _ files: any FileSystem) -> Bool {
        let number = "\(device >> 32):\(device & 0xffff_ffff)"
        do throws(FileError) {
            let file = try files.open("/proc/self/mountinfo", .read)
            defer { file.close() }
            let table = String(repairing: try file.read(Self.maxMountTableBytes, at: 0))
            return table.splitBytes(separator: "\n").contains { line in
                let words = String(line).splitBytes(separator: " ").map(String.init)
                let type = words.drop { $0 != "-" }.dropFirst().first
                return words.dropFirst(2).first == number && (type == "tmpfs" || type == "ramfs")
            }
        } catch { return false }
    }

    func allows(_ name: String) -> Bool {
        self.allowsReserved || !name.utf8.contains(where: Self.reserved.utf8.contains)
    }
}

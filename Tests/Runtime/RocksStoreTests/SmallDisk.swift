import Foundation
import Testing

/// A small file system in memory that a test can fill. Mounting it needs root.
struct SmallDisk: Codable {
    let path: String

    /// Mounts a disk for the duration of `body`.
    static func with(mebibytes: Int, _ body: (SmallDisk) async throws -> Void) async throws {
        let directory = try TestDirectory()
        let disk = SmallDisk(path: directory.fresh())
        try FileManager.default.createDirectory(
            atPath: disk.path, withIntermediateDirectories: false)
        try #require(
            self.run("mount", "-t", "tmpfs", "-o", "size=\(mebibytes)m", "tmpfs", disk.path))
        defer {
            withExtendedLifetime(directory) { #expect(self.run("umount", "--lazy", disk.path)) }
        }
        try await body(disk)
    }

    /// Takes all free space but `freeBytes`, which is rounded down to whole pages.
    func fill(leaving freeBytes: Int) throws {
        try self.free()
        var space = statvfs()
        try #require(statvfs(self.path, &space) == 0)
        let filler = open(self.path + "/filler", O_WRONLY | O_CREAT, 0o600)
        defer { close(filler) }
        let sizeBytes = Int(space.f_bavail * space.f_frsize) - freeBytes
        try #require(posix_fallocate(filler, 0, sizeBytes) == 0)
    }

    /// Gives back the space that `fill` took.
    func free() throws { try Data().write(to: URL(fileURLWithPath: self.path + "/filler")) }

    private static func run(_ command: String...) -> Bool {
        let program = URL(fileURLWithPath: "/usr/bin/env")
        guard let process = try? Process.run(program, arguments: command) else { return false }
        process.waitUntilExit()
        return process.terminationStatus == 0
    }
}

import IORuntime
import SimulatedRuntime
import TestSupport
import Testing

extension SyncShareTests {
    @Test(.ci, arguments: [false, true])
    func `the removal of a revoked share is finished after a crash`(isSharedAgain: Bool) throws {
        try self.run { story, owner in
            await story.sync()
            try await owner.send("DELETE", "files/\(owner.id)/grants/ada")
            try await story.pause(.seconds(3))
            let (disk, tree) = (story.laptop.disk, try story.tree)
            func has(_ path: String) -> Bool { (try? tree.status(Array(path.utf8))) != nil }
            var crashes: [DiskSnapshot] = []
            disk.beforeFolderCall = {
                guard has(Self.share), !has("\(Self.share)/.holdfast-share") else { return }
                crashes.append(disk.snapshot())
            }
            await story.sync()
            disk.beforeFolderCall = {}
            try #require(!crashes.isEmpty)
            if isSharedAgain { try await owner.grant("editor") }
            for crash in crashes {
                story.laptop.restoreDisk(crash)
                story.laptop.restart()
                #expect(await story.sync() == [])
                let files = try story.top.map { try story.read("\($0)/a") }
                #expect(files == (isSharedAgain ? ["a"] : []))
            }
        }
    }
}

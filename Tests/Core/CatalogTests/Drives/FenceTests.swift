import Catalog
import Primitives
import TestSupport
import Testing

@Suite struct FenceTests {
    private let world: DriveWorld

    init() throws { self.world = try DriveWorld() }

    /// Fences one of `ada`'s clients, and returns the subject of its next requests.
    private func fence(_ writer: UInt64) throws -> Subject {
        let command = FenceWriter(writer, at: ItemPath(), in: self.world.drive, by: ada)
        var subject = Subject(ada)
        if case .writerFenced(let epoch) = try self.world.send(command) {
            subject.fencingToken = FencingToken(writer: writer, epoch: epoch)
        }
        return subject
    }

    private func isFenced(_ subject: Subject, creating name: String) throws -> Bool {
        try self.world.send(CreateFolder(path(name), in: self.world.drive, by: subject))
            == .driveRefused(.fenced)
    }

    @Test func `a fence stops the earlier requests of its own client only`() throws {
        let (earlier, other) = (try self.fence(1), try self.fence(2))
        #expect(try !self.isFenced(earlier, creating: "a"))
        let later = try self.fence(1)
        #expect(try self.isFenced(earlier, creating: "b"))
        #expect(try !self.isFenced(other, creating: "c"))
        try self.world.change(CreateFolder(path("b"), in: self.world.drive, by: later))
    }

    @Test func `a user without access can't fence`() throws {
        let command = FenceWriter(1, at: ItemPath(), in: self.world.drive, by: user("eve"))
        try expectEqual(self.world.send(command), .noSuchItem)
    }
}

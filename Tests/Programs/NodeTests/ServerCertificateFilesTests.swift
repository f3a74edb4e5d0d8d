import Cryptography
import IORuntime
import Node
import Testing

@Suite struct ServerCertificateFilesTests {
    private let disk = TestDisk()
    private let location = ServerCertificateFiles(directory: "/identity")
    private let identity: NodeIdentity

    private static let legacyNames = ["door.key", "door.pem"]  // legacy name

    /// Writes an identity as an earlier release did.
    init() throws {
        self.identity = try newCluster(["a"]).identities[0]
        try self.identity.write(into: "/identity", self.disk.files)
        for (name, legacy) in zip(["server.key", "server.pem"], Self.legacyNames) {
            try self.disk.files.rename("/identity/\(name)", to: "/identity/\(legacy)")
        }
        try self.disk.files.syncDirectory("/identity")
    }

    private func certificate() throws -> CertifiedKey {
        try NodeIdentity.read("/identity", self.disk.files).server
    }

    private func names() throws -> [String] {
        try self.disk.files.list("/identity").filter {
            $0.hasPrefix("server.") || Self.legacyNames.contains($0)
        }
    }

    @Test func `an old identity is readable without writing to its directory`() throws {
        #expect(try self.certificate() == self.identity.server)
        #expect(try self.names() == Self.legacyNames)
    }

    @Test func `the migration is durable and runs once`() throws {
        #expect(try self.location.migrate(self.disk.files))
        self.disk.powerCut()
        #expect(try self.names() == ["server.key", "server.pem"])
        #expect(try self.certificate() == self.identity.server)
        #expect(try !self.location.migrate(self.disk.files))
    }

    @Test(arguments: zip(Self.legacyNames, ["server.key", "server.pem"]))
    func `a migration that renamed only one file is readable and can be finished`(
        legacy: String, name: String
    ) throws {
        try self.disk.files.rename("/identity/\(legacy)", to: "/identity/\(name)")
        #expect(try self.certificate() == self.identity.server)
        #expect(try self.location.migrate(self.disk.files))
        #expect(try self.names() == ["server.key", "server.pem"])
    }

    @Test func `a file with the current name wins and is never overwritten`() throws {
        try self.disk.files.replace("/identity/server.pem", with: Array("renewed".utf8))
        #expect(try self.location.migrate(self.disk.files))
        #expect(try self.certificate().certificatePEM == "renewed")
        #expect(try self.location.ignored(self.disk.files) == [Self.legacyNames[1]])
    }
}

import IORuntime
import MetaNode
import Node
import Primitives
import Testing

@Suite struct DataDirectoryTests {
    private static let clusterBytes = [UInt8](repeating: 0xab, count: 16)

    private func directory(_ node: UInt32 = 1) throws -> DataDirectory {
        DataDirectory(
            directory: "/data", identityDirectory: "/identity",
            cluster: try #require(ClusterID(bytes: Self.clusterBytes)), node: NodeID(node))
    }

    private func disk() throws -> TestDisk {
        let disk = TestDisk()
        try disk.files.makeDirectory("/identity")
        try disk.files.syncDirectory("/")
        return disk
    }

    private var ours: String { "cluster \(Hex.encode(Self.clusterBytes)) node 1 format 1" }

    private func withParts() throws -> DataDirectory {
        DataDirectory(
            directory: "/data", identityDirectory: "/identity",
            cluster: try #require(ClusterID(bytes: Self.clusterBytes)), node: NodeID(1),
            parts: ["meta"])
    }

    @Test func `missing metadata is not mistaken for a first start`() throws {
        let disk = try self.disk()
        let data = try self.withParts()
        try data.claim(disk.files)
        try disk.files.removeTree("/data/meta")
        #expect(throws: NodeError.dataGone(directory: "/data/meta")) { try data.claim(disk.files) }
        try disk.files.makeDirectory("/data/meta")
        #expect(throws: NodeError.dataGone(directory: "/data/meta")) { try data.claim(disk.files) }
    }

    @Test func `an unmounted metadata disk is not taken for a lost one`() throws {
        let disk = try self.disk()
        let data = try self.withParts()
        try data.claim(disk.files)
        try disk.files.replace("/identity/begun", with: Array("meta\nmeta mounted".utf8))
        try disk.files.remove("/data/meta/node")
        #expect(throws: NodeError.notMounted(directory: "/data/meta")) {
            try data.claim(disk.files)
        }
    }

    @Test func `a role directory of another node is rejected`() throws {
        let disk = try self.disk()
        let data = try self.withParts()
        try data.claim(disk.files)
        try disk.files.replace("/data/meta/node", with: Array(Self.foreign.utf8))
        #expect(
            throws: NodeError.foreignData(
                directory: "/data/meta", found: Self.foreign, expected: self.ours)
        ) { try data.claim(disk.files) }
    }

    @Test func `a role that is added later gets its own directory, which must then stay`() throws {
        let disk = try self.disk()
        try self.directory().claim(disk.files)
        #expect(try disk.files.list("/data") == ["node"])

        try self.withParts().claim(disk.files)
        disk.powerCut()
        #expect(try disk.files.contents(of: "/data/meta/node") == Array(self.ours.utf8))
        try self.withParts().claim(disk.files)
        try disk.files.removeTree("/data/meta")
        #expect(throws: NodeError.dataGone(directory: "/data/meta")) {
            try self.withParts().claim(disk.files)
        }
    }

    struct Case: Sendable {
        /// The content of the data's marker, or `nil` if there is none.
        let marker: String?
        let hasBegun: Bool
        let outcome: Outcome

        init(_ marker: String?, begun: Bool, _ outcome: Outcome) {
            self.marker = marker
            self.hasBegun = begun
            self.outcome = outcome
        }
    }

    enum Outcome: Equatable, Sendable {
        case claimed
        case foreign
        case gone
    }

    private static let foreign = "cluster 00 node 1 format 1"

    @Test(arguments: [
        // A first start, a later start, and a start after a crash between the two markers.
        Case(nil, begun: false, .claimed),
        Case("ours", begun: true, .claimed),
        Case("ours", begun: false, .claimed),
        // The data is missing, or belongs to another node.
        Case(nil, begun: true, .gone),
        Case(Self.foreign, begun: true, .foreign),
        Case(Self.foreign, begun: false, .foreign),
    ])
    func `a node accepts only its own data`(given: Case) throws {
        let disk = try self.disk()
        let marker = given.marker == "ours" ? self.ours : given.marker
        if let marker {
            try disk.files.makeDirectory("/data")
            try disk.files.replace("/data/node", with: Array(marker.utf8))
        }
        if given.hasBegun { try disk.files.replace("/identity/begun", with: []) }
        let outcome = try self.outcome(disk, expectedMarker: marker)
        #expect(outcome == given.outcome)
        if outcome == .claimed {
            disk.powerCut()
            #expect(try disk.files.contents(of: "/data/node") == Array(self.ours.utf8))
            #expect(try disk.files.status("/identity/begun") != nil)
            try self.directory().claim(disk.files)
        }
    }

    private func outcome(_ disk: TestDisk, expectedMarker: String?) throws -> Outcome {
        let directory = try self.directory()
        do { try directory.claim(disk.files) } catch let error as NodeError {
            switch error {
            case .foreignData("/data", found: expectedMarker, expected: self.ours): return .foreign
            case .dataGone("/data"): return .gone
            default: throw error
            }
        }
        return .claimed
    }

    @Test func `foreign data and missing data are both rejected`() throws {
        let disk = try self.disk()
        try self.directory().claim(disk.files)
        #expect(throws: NodeError.self) { try self.directory(2).claim(disk.files) }
        try disk.files.removeTree("/data")
        #expect(throws: NodeError.dataGone(directory: "/data")) {
            try self.directory().claim(disk.files)
        }
    }

    private func note(_ disk: TestDisk, at seconds: Int64) throws -> DiskFailureRecord? {
        try self.directory().pendingFailure(
            at: Timestamp(milliseconds: seconds * 1000), disk.files)
    }

    @Test func `a node that exited on a full disk restarts without a recovery`() throws {
        let disk = try self.disk()
        try self.directory().recordExit(MetaSettings.diskFullStatus, "disk full", disk.files)
        #expect(try self.note(disk, at: 0) == nil)
    }

    @Test func `the next start recovers from a disk failure, once`() throws {
        let disk = try self.disk()
        #expect(try self.note(disk, at: 0) == nil)
        try self.directory().recordExit(MetaSettings.logFailureStatus, "sync\nfailed", disk.files)
        disk.powerCut()
        // The record stays open until a start completes the recovery.
        for _ in 1...2 {
            #expect(
                try self.note(disk, at: 10)
                    == DiskFailureRecord(.open, reason: "sync\nfailed"))
        }
        let note = try #require(try self.note(disk, at: 10))
        try self.directory().markRecovered(note, at: Timestamp(milliseconds: 10_000), disk.files)
        disk.powerCut()
        #expect(try self.note(disk, at: 11) == nil)
    }

    @Test(arguments: [(-1, false), (0, false), (3599, false), (3600, true)] as [(Int64, Bool)])
    func `a disk that fails again soon needs an operator`(after: Int64, recovers: Bool) throws {
        let disk = try self.disk()
        let data = try self.directory()
        data.recordExit(MetaSettings.logFailureStatus, "first", disk.files)
        let first = try #require(try self.note(disk, at: 100))
        try data.markRecovered(first, at: Timestamp(milliseconds: 100_000), disk.files)
        data.recordExit(MetaSettings.logFailureStatus, "second", disk.files)
        if recovers {
            #expect(try self.note(disk, at: 100 + after)?.reason == "second")
        } else {
            #expect(
                throws: NodeError.diskFailing(
                    directory: "/data", reason: "second", note: "/identity/damaged")
            ) { try self.note(disk, at: 100 + after) }
            // The operator checks the disk and deletes the record.
            try disk.files.remove("/identity/damaged")
            #expect(try self.note(disk, at: 100 + after) == nil)
        }
    }

    @Test func `a node that may have forgotten a vote never starts again`() throws {
        let disk = try self.disk()
        try self.directory().recordExit(MetaSettings.rolledBackStatus, "it went back", disk.files)
        for seconds in [0, 1_000_000] as [Int64] {
            #expect(throws: NodeError.damaged(directory: "/data", reason: "it went back")) {
                try self.note(disk, at: seconds)
            }
        }
    }

    @Test(arguments: ["", "the disk is on fire", "open", "open\n-", "open\nsoon\nwhy"])
    func `an unrecognized record counts as an open failure`(text: String) {
        #expect(DiskFailureRecord(text: text) == DiskFailureRecord(.open, reason: text))
    }

    @Test(arguments: ["", " format 0", " format 2"])
    func `a directory in another format is refused and left unchanged`(format: String) throws {
        let disk = try self.disk()
        let marker = Array("cluster \(Hex.encode(Self.clusterBytes)) node 1\(format)".utf8)
        try disk.files.makeDirectory("/data")
        try disk.files.replace("/data/node", with: marker)
        let error = #expect(throws: NodeError.self) { try self.directory().claim(disk.files) }
        #expect(error?.description == DirectoryFormat.refusal(of: "/data"))
        #expect(try disk.files.list("/data") == ["node"])
        #expect(try disk.files.contents(of: "/data/node") == marker)
    }
}

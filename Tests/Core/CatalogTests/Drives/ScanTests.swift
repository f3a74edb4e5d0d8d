import Catalog
import Primitives
import TestSupport
import Testing
import Wire

@Suite struct ScanTests {
    private static let virus = ScanVerdict.infected(signature: "Test.Own")
    static let queries = [
        AnyQuery(DueContentQuery(of: DriveItem(.root, in: ada.drive))),
        AnyQuery(VerdictQuery(on: ManifestID(rawValue: 7), in: ada.drive)),
        AnyQuery(FindingsQuery(isInfected: true, after: KeySuffix([1]), limit: 5)),
    ]

    static func record() throws -> RecordScan {
        let tests = try Self()
        return RecordScan(Self.virus, of: unwrap(try tests.world.dueContent(of: tests.put("a"))))
    }

    static func release() throws -> ReleaseFinding {
        let tests = try Self()
        try tests.scan(tests.put("a"), Self.virus)
        return ReleaseFinding(try tests.findings()[0].id, by: ada)
    }

    private let world: DriveWorld

    init() throws {
        self.world = try DriveWorld()
        try self.world.setScanning(ScanPolicy())
        _ = try self.world.tasks(.scan)
    }

    @discardableResult
    private func put(_ name: String) throws -> ItemNumber {
        try self.world.change(self.world.put(path(name))).item.number
    }

    private func scan(_ item: ItemNumber, _ result: ScanVerdict) throws {
        try self.world.send(RecordScan(result, of: unwrap(try self.world.dueContent(of: item))))
    }

    private func status(_ name: String) throws -> ScanStatus? {
        try self.world.query(ItemQuery(path(name), in: ada.drive, for: ada)).found?.scan
    }

    private func findings() throws -> [ScanFinding] {
        let query = FindingsQuery(isInfected: true, after: nil, limit: 9)
        return unwrap(try self.world.query(query).found).rows.items
    }

    private func report(_ tasks: [WorkTask]) throws {
        let attempts = tasks.map { WorkAttempt($0, .done) }
        try self.world.send(ReportWork(attempts, of: DriveWork(.scan, in: ada.drive)))
    }

    @Test func `a drive that was never scanned gets neither verdicts nor tasks`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("a")))
        try expectEqual(world.tasks(.scan), [])
        try expectEqual(world.query(ItemQuery(path("a"), in: ada.drive, for: ada)).found?.scan, nil)
    }

    @Test func `a verdict covers earlier copies, but no other upload of the same bytes`() throws {
        let item = try self.put("a")
        try self.world.change(CopyFile(path("a"), to: path("copy"), in: ada.drive, by: ada))
        try self.put("twin")
        try self.scan(item, Self.virus)
        try expectEqual(self.status("copy"), ScanStatus(Self.virus, mayRead: false))
        try expectEqual(self.status("twin"), ScanStatus(.pending, mayRead: true))
    }

    @Test func `a file that is replaced before its scan keeps its task and its version`() throws {
        let item = try self.put("a")
        let (first, stale) = (try self.world.content(of: "a"), try self.world.tasks(.scan))
        try self.put("a")
        try self.report(stale)
        try expectEqual(self.world.tasks(.scan).map(\.item), [item])
        try self.scan(item, .clean)
        try expectEqual(self.world.dueContent(of: item)?.content, first)
    }

    @Test func `a visitor's upload from before the setting arrived is blocked too`() throws {
        let world = try DriveWorld()
        let cover = CoverDrive(ada.drive, with: Coverage(checksHashes: true))
        _ = try world.group.apply(operation: AnyCommand(cover))
        var visitor = Subject(ada)
        visitor.link = UsersTests.token(3)
        let put = world.put(path("a"))
        try world.change(PutFile(put.file, put.content, to: put.path, in: ada.drive, by: visitor))
        try world.setScanning(ScanPolicy())
        let found = try world.query(ItemQuery(path("a"), in: ada.drive, for: ada)).found
        expectEqual(found?.scan, ScanStatus(.pending, mayRead: false))
    }

    @Test func `an upload through a link is blocked until it is clean`() throws {
        var visitor = Subject(ada)
        visitor.link = UsersTests.token(3)
        let put = self.world.put(path("a"))
        let item = try self.world.change(
            PutFile(put.file, put.content, to: put.path, in: ada.drive, by: visitor)
        ).item.number
        try expectEqual(self.status("a")?.mayRead, false)
        try self.scan(item, .notScanned(.tooLarge))
        try expectEqual(self.status("a")?.mayRead, false)
        try self.world.setScanning(ScanPolicy(generation: 1))
        try self.scan(item, .clean)
        try expectEqual(self.status("a")?.mayRead, true)
    }

    @Test func `a rescan puts existing files behind new ones`() throws {
        let old = try self.put("old")
        try self.scan(old, .clean)
        try self.report(self.world.tasks(.scan))
        try self.world.setScanning(ScanPolicy(generation: 1))
        _ = try self.world.tasks(.scan)
        let new = try self.put("new")
        try expectEqual(self.world.tasks(.scan).map(\.item), [new, old])
        try expectEqual(self.status("old")?.verdict, .clean)
    }

    @Test func `no late OK, incomplete scan or turning off undoes a finding`() throws {
        let item = try self.put("a")
        let due = unwrap(try self.world.dueContent(of: item))
        for result in [.clean, Self.virus, .clean] {
            try self.world.send(RecordScan(result, of: due))
        }
        try self.world.setScanning(ScanPolicy(generation: 1))
        try self.scan(item, .notScanned(.scannerFailed))
        try self.world.setScanning(ScanPolicy(isOn: false, generation: 1))
        try expectEqual(self.status("a"), ScanStatus(Self.virus, mayRead: false))
    }

    @Test(arguments: [("Test.Own", true), ("Test.Other", false)])
    func `a release covers only its signature`(found: String, mayRead: Bool) throws {
        let item = try self.put("a")
        try self.scan(item, Self.virus)
        let release = ReleaseFinding(try self.findings()[0].id, by: ada)
        try self.world.group.apply(operation: AnyCommand(release))
        try self.world.setScanning(ScanPolicy(generation: 1))
        try self.scan(item, .infected(signature: found))
        try expectEqual(self.status("a")?.mayRead, mayRead)
    }

    @Test(arguments: [UnscannedReason.malformedArchive, .scannerFailed])
    func `a rescan withdraws clean only if a zip's members were skipped`(
        reason: UnscannedReason
    ) throws {
        let item = try self.put("a")
        try self.scan(item, .clean)
        try self.world.setScanning(ScanPolicy(generation: 1))
        try self.scan(item, .notScanned(reason))
        try expectEqual(self.status("a")?.verdict == .clean, reason == .scannerFailed)
    }

    @Test func `a finding is deleted with its content`() throws {
        let item = try self.put("a")
        try self.scan(item, Self.virus)
        try self.world.change(self.world.delete(path("a")))
        try expectEqual(self.findings().count, 1)
        try self.world.change(PurgeItem(item, in: ada.drive, by: ada))
        try expectEqual(self.findings(), [])
    }
}

extension DriveWorld {
    func setScanning(_ policy: ScanPolicy) throws {
        let cover = CoverDrive(self.drive, with: Coverage(indexesText: true, scan: policy))
        try self.group.apply(operation: AnyCommand(cover))
    }

    /// Turns scanning on, and records a finding in a file.
    func infect(_ item: ItemNumber) throws {
        try self.setScanning(ScanPolicy())
        let due = unwrap(try self.dueContent(of: item))
        try self.send(RecordScan(.infected(signature: "Test.Own"), of: due))
    }

    func dueContent(of item: ItemNumber) throws -> DueContent? {
        try self.query(DueContentQuery(of: DriveItem(item, in: self.drive))).found?.target
    }
}

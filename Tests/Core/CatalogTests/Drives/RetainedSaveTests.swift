import Catalog
import CatalogSupport
import Placement
import Primitives
import TestSupport
import Testing

extension DriveWorld {
    /// Saves a text that is stored as a chunk, as edges do, and returns its version.
    @discardableResult
    func saveChunk(_ name: String, _ mark: UInt8, by subject: Subject? = nil) throws -> VersionID {
        let inline = try self.textSave(name, mark, by: subject)
        let reference = ChunkReference(
            name: ChunkName(high: 97, low: inline.base.position), plainLength: 3, sealedLength: 19,
            holders: chunk(1).holders)
        let content = ObjectContent(
            .chunks([reference]), placedBy: LayoutVersion(1), sealedFor: self.sealedFor,
            oldestSealed: neverStale)
        let save = SaveText(
            inline.file, content, to: inline.path, in: self.drive, by: inline.subject,
            base: inline.base, id: inline.id)
        return unwrap(try self.change(save).item.file).head.version
    }

    func confirmUpgrade() throws {
        try self.group.apply(operation: AnyCommand(SetGroupVersion(to: .release04)))
    }
}

@Suite struct RetainedSaveTests {
    private static let virus = ScanVerdict.infected(signature: "Test.Own")

    private let world: DriveWorld
    private let file: ItemNumber
    private let bob = user("bob")

    init() throws {
        self.world = try DriveWorld(quotaBytes: 1 << 20)
        self.file = try self.world.change(self.world.put(path("a"), size: 1)).item.number
    }

    /// Confirms the upgrade, and returns the versions of some saves.
    private func save(_ marks: ClosedRange<UInt8>) throws -> [VersionID] {
        try self.world.confirmUpgrade()
        return try marks.map { try self.world.saveChunk("a", $0) }
    }

    private func readable(_ versions: [VersionID], by user: UserName = ada) throws -> [Bool] {
        try versions.map { version -> Bool in
            let query = ItemQuery(
                ItemPath(from: self.file), version: version, in: ada.drive, for: user,
                withManifest: true)
            return try self.world.query(query).found?.object?.manifest != nil
        }
    }

    private func hasManifests(_ versions: [VersionID]) throws -> [Bool] {
        try versions.map {
            try self.world.group.view.manifest(ManifestID($0), in: ada.drive) != nil
        }
    }

    private func versions() throws -> [String] {
        let query = FileVersionsQuery(of: path("a"), in: ada.drive, for: ada)
        return unwrap(try self.world.query(query).found).map(\.file.head.etag.text)
    }

    private func grant(_ role: DriveRole?) throws {
        try self.world.change(SetGrant(role, to: self.bob, on: path("a"), in: ada.drive, by: ada))
    }

    /// Scans all that is due, and returns how much that was.
    @discardableResult
    private func scan(finding infected: [VersionID]) throws -> Int {
        var count = 0
        while count < 20, let due = try self.world.dueContent(of: self.file) {
            let verdict = infected.contains(due.content.version) ? Self.virus : .clean
            try self.world.send(RecordScan(verdict, of: due))
            count += 1
        }
        return count
    }

    @Test func `a replaced save is readable for six hours, unlisted and uncharged`() throws {
        let saves = try self.save(1...1)
        let charged = unwrap(try self.world.group.drive(ada.drive)).versionBytes
        let all = try saves + self.save(2...9)
        self.world.group.pass(.seconds(6 * 3_600 - 60))
        try expectEqual(PayerChecker(self.world, sentParts: 9).excesses, [])
        try expectEqual(self.readable(all), Array(repeating: true, count: 9))
        try expectEqual(self.versions(), ["t1"])
        try expectEqual(self.world.group.drive(ada.drive)?.versionBytes, charged)
        self.world.group.pass(.seconds(120))
        try self.world.expireRows()
        try expectEqual(self.readable(all), Array(repeating: false, count: 8) + [true])
        try expectEqual(self.hasManifests(all), self.readable(all))
    }

    @Test func `only those who had access at the time can read it, until that is revoked`() throws {
        var saves = try self.save(1...2)
        try self.grant(.viewer)
        saves += try self.save(3...3)
        try expectEqual(self.readable(saves, by: self.bob), [false, true, true])
        try self.grant(nil)
        try expectEqual(self.readable(saves, by: self.bob), [false, false, false])
    }

    @Test func `deleting versions and purging delete it`() throws {
        let saves = try self.save(1...4)
        let one = DeleteFileVersions(saves[1]...saves[1], of: path("a"), in: ada.drive, by: ada)
        try expectEqual(self.world.send(one), .fileVersionsDeleted(count: 1, next: nil))
        try expectEqual(self.readable(saves), [true, false, true, true])
        let all = VersionID(rawValue: 0)...VersionID(rawValue: .max)
        try self.world.send(DeleteFileVersions(all, of: path("a"), in: ada.drive, by: ada))
        try expectEqual(self.hasManifests(saves), [false, false, false, true])
        let later = try self.save(5...6)
        try self.world.change(self.world.delete(path("a")))
        try self.world.send(PurgeItem(self.file, in: ada.drive, by: ada))
        try expectEqual(self.hasManifests([saves[3]] + later), [false, false, false])
    }

    @Test func `a finding makes versions of the saves back to the last clean one`() throws {
        try self.world.setScanning(ScanPolicy())
        let saves = try self.save(1...4)
        try expectEqual(self.scan(finding: [saves[2], saves[3]]), 5)
        try expectEqual(self.versions(), ["s3", "s2", "t1"])
        self.world.group.pass(.seconds(7 * 3_600))
        try expectEqual(PayerChecker(self.world).excesses, [])
        try expectEqual(self.readable(saves), [false, true, false, false])
    }

    @Test func `a virus that was replaced before its scan is found`() throws {
        try self.world.setScanning(ScanPolicy())
        let saves = try self.save(1...3)
        try self.scan(finding: [saves[1]])
        try expectEqual(self.readable(saves), [true, false, true])
    }

    @Test func `a finding in a copy keeps the last clean save too`() throws {
        try self.world.setScanning(ScanPolicy())
        let saves = try self.save(1...2)
        let copy = CopyFile(path("a"), to: path("b"), in: ada.drive, by: ada)
        try self.world.infect(self.world.change(copy).item.number)
        self.world.group.pass(.seconds(7 * 3_600))
        try self.world.expireRows()
        try expectEqual(self.readable(saves), [true, false])
    }

    @Test(arguments: [false, true])
    func `before the confirmation, scanning ends a run when another user saves`(isOn: Bool) throws {
        if isOn { try self.world.setScanning(ScanPolicy()) }
        try self.grant(.editor)
        let saves = try [self.world.saveChunk("a", 1), self.world.saveChunk("a", 2)]
        let inline = try self.world.textSave("a", 3)
        let bobs = SaveText(
            inline.file, inline.content, to: ItemPath(from: self.file), in: ada.drive, by: self.bob,
            base: inline.base, id: inline.id)
        try self.world.change(bobs)
        try expectEqual(self.hasManifests(saves), [false, isOn])
        try expectEqual(self.versions(), isOn ? ["s2", "t1"] : ["t1"])
    }
}

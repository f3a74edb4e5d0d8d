import Catalog
import CatalogSupport
import Primitives
import TestSupport
import Testing

@Suite struct UploadVolumeTests {
    static func record(_ bytes: UInt64, of sender: UInt64 = 1) -> RecordUploadVolume {
        var volume = UploadVolume(at: Timestamp(milliseconds: 0))
        volume.add(bytes, of: sender)
        return RecordUploadVolume(volume, in: ada.drive)
    }

    @Test func `reports add up, outlast many smaller senders, and drain in an hour`() throws {
        let world = try DriveWorld(quotaBytes: 1 << 30)
        for _ in 1...2 { try world.send(Self.record(2 << 30)) }
        for sender in 2..<UInt64(50) { try world.send(Self.record(1 << 30, of: sender)) }
        var volume = unwrap(try world.group.drive(ada.drive)?.uploadVolume)
        let now = try world.group.view.clock().time
        for (minutes, gibibytes) in [(5, 3), (35, 1), (60, 0)] {
            volume.drain(quotaBytes: 1 << 30, at: now + .seconds(minutes * 60))
            expectEqual(Int(volume.bytes(of: 1) >> 30), gibibytes)
        }
    }

    @Test func `discarded uploads drain at twice the quota in 12 hours`() {
        let (start, sender) = (Timestamp(milliseconds: 0), UploadVolume.discarded | 1)
        var volume = UploadVolume(at: start)
        volume.add(2 << 30, of: sender)
        volume.drain(quotaBytes: 1 << 30, at: start + .seconds(3 * 3_600))
        expectEqual(volume.bytes(of: sender), 3 << 29)
    }
}

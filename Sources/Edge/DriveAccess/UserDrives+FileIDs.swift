import Catalog
import Primitives

extension BucketName {
    /// What a numeric file ID adds to an item's number for all users but the drive's owner: 22 bits
    /// of a hash of the drive's name.
    package var fileIDOffset: UInt64 {
        let hash: UInt64 = StableHash.of(self.text.utf8) & 0x3f_ffff
        return Swift.max(hash, 1) << ItemNumber.bits
    }
}

extension UserDrives {
    /// Finds the item that any user's sync client knows by a numeric file ID.
    ///
    /// The owner's ID names no drive. But item numbers are random, so each of `joinedDrives` can
    /// be tried.
    ///
    /// - Throws: `DriveRefusal.noSuchItem` unless the subject can see the item.
    package func item(withFileID id: UInt64) async throws -> DriveItem {
        let offset = (id >> ItemNumber.bits) << ItemNumber.bits
        let number = ItemNumber(rawValue: id - offset)
        guard number.rawValue > 0 else { throw DriveRefusal.noSuchItem }
        let drives = try await self.joinedDrives()
        let items = drives.filter { offset == 0 || $0.fileIDOffset == offset }
            .map { DriveItem(number, in: $0) }
        let answers = await self.find(items)
        // If a drive didn't answer, the item may be there. Report that error, not `noSuchItem`.
        var failure: any Error = DriveRefusal.noSuchItem
        for (item, answer) in zip(items, answers) {
            switch answer {
            case .success: return item
            case .failure(let error): if !(error is DriveRefusal) { failure = error }
            }
        }
        throw failure
    }
}

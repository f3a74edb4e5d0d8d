import OrderedStorage
import Primitives

extension CatalogKeys {
    // MARK: Grants

    static func grants(in drive: BucketName) -> [UInt8] {
        Self.key(.grant) { $0.write(bucketPrefix: drive) }
    }

    static func grants(on item: ItemNumber, in drive: BucketName) -> [UInt8] {
        Self.key(.grant) {
            $0.write(bucketPrefix: drive)
            $0.write(item.rawValue)
        }
    }

    static func grant(
        on item: ItemNumber, to user: UserName, in drive: BucketName
    ) -> [UInt8] {
        Self.key(.grant) {
            $0.write(bucketPrefix: drive)
            $0.write(item.rawValue)
            $0.writeRaw(user.text.utf8)
        }
    }

    /// Decodes the item and the recipient from a grant's key.
    package static func grant(ofKey key: [UInt8]) throws(StoreError) -> (ItemNumber, UserName) {
        do throws(FormatError) {
            var reader = KeyReader(key)
            _ = try reader.read(UInt8.self)
            _ = try reader.readBucketPrefix()
            let item = ItemNumber(rawValue: try reader.read())
            guard let user = UserName(String(decoding: reader.readRest(), as: UTF8.self)) else {
                throw .invalid(field: "user", offset: 0)
            }
            return (item, user)
        } catch { throw .corrupt("invalid grant key \(Hex.encode(key)): \(error)") }
    }

    // MARK: Shares

    static func shareNotice(_ notice: ShareNotice) -> [UInt8] {
        Self.key(.shareNotice) {
            $0.write(bucketPrefix: notice.item.drive)
            $0.write(notice.item.number.rawValue)
            $0.writeRaw(notice.recipient.text.utf8)
        }
    }

    static func shares(with user: UserName) -> [UInt8] {
        Self.key(.share) { $0.write(bucketPrefix: user.drive) }
    }

    static func share(of item: DriveItem, with user: UserName) -> [UInt8] {
        Self.key(.share) {
            $0.write(bucketPrefix: user.drive)
            $0.writeEscaped(item.drive.text.utf8)
            $0.write(item.number.rawValue)
        }
    }

    static func mounts(of user: UserName) -> [UInt8] {
        Self.key(.mounts) {
            $0.write(user.slot.rawValue)
            $0.writeRaw(user.text.utf8)
        }
    }

    // MARK: Links

    static func driveLink(_ token: TokenHash, in slot: Slot) -> [UInt8] {
        Self.key(.driveLink) {
            $0.write(slot.rawValue)
            $0.writeRaw(token.sha256)
        }
    }

    static func links(in drive: BucketName) -> [UInt8] {
        Self.key(.linkOfItem) { $0.write(bucketPrefix: drive) }
    }

    static func links(to item: DriveItem) -> [UInt8] {
        Self.key(.linkOfItem) {
            $0.write(bucketPrefix: item.drive)
            $0.write(item.number.rawValue)
        }
    }

    static func link(_ token: TokenHash, to item: DriveItem) -> [UInt8] {
        Self.links(to: item) + token.sha256
    }
}

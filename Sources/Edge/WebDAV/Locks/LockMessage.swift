import Catalog
import Primitives
import Wire

/// A message in which edges exchange locks. Their clocks differ, so times are relative to the
/// moment of sending.
package enum LockMessage: WireMessage, Equatable {
    /// A lock was created, renewed or moved.
    case held(DAVLock)
    /// A lock was released. An edge that missed this may enforce the lock until `expires`.
    case ended(token: String, expires: Instant)
    /// A summary of the sender's table. The receiver replies with the parts in which its own table
    /// differs. The table has been kept `since` this time, by the sender or by edges that it has
    /// learned from.
    case digest(LockDigest, since: Timestamp)

    private static let tokenBytes = 128
    /// The maximum size of a lock's `owner` element.
    package static let ownerBytes = 4_096

    /// Converts the message's time to a clock that reads `new` when the current one reads `old`.
    func movingClock(from old: Instant, to new: Instant) -> LockMessage {
        func moved(_ time: Instant) -> Instant {
            new + (min(max(time, old), old + LockTable.maxLockDuration) - old)
        }
        switch self {
        case .held(var lock):
            lock.expires = moved(lock.expires)
            return .held(lock)
        case .ended(let token, let expires): return .ended(token: token, expires: moved(expires))
        case .digest: return self
        }
    }

    package func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(2))
        switch self {
        case .held(let lock):
            writer.write(UInt8(1))
            writer.writeString(lock.token)
            lock.user.encode(into: &writer)
            lock.drive.encode(into: &writer)
            writer.writeArray(lock.ancestors) { $0.write($1.rawValue) }
            writer.write(lock.isDeep)
            writer.write(lock.isShared)
            writer.writeString(lock.owner)
            writer.write(lock.expires.nanoseconds)
            writer.write(lock.revision)
        case .ended(let token, let expires):
            writer.write(UInt8(2))
            writer.writeString(token)
            writer.write(expires.nanoseconds)
        case .digest(let digest, let since):
            writer.write(UInt8(3))
            digest.encode(into: &writer)
            writer.write(UInt64(bitPattern: since.milliseconds))
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(2)
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 1:
            self = .held(
                DAVLock(
                    token: try reader.readString(field: "token", limit: Self.tokenBytes),
                    user: try UserName(from: &reader),
                    drive: try BucketName(from: &reader),
                    ancestors: try reader.readArray(
                        field: "ancestors", limit: CatalogLimits.itemDepth + 2
                    ) { (reader) throws(FormatError) in ItemNumber(rawValue: try reader.read()) },
                    isDeep: try reader.readBool(), isShared: try reader.readBool(),
                    owner: try reader.readString(field: "owner", limit: Self.ownerBytes),
                    expires: Instant(nanoseconds: try reader.read()),
                    revision: try reader.read()))
        case 2:
            self = .ended(
                token: try reader.readString(field: "token", limit: Self.tokenBytes),
                expires: Instant(nanoseconds: try reader.read()))
        case 3:
            self = .digest(
                try LockDigest(from: &reader),
                since: Timestamp(milliseconds: Int64(bitPattern: try reader.read())))
        default: throw .invalid(field: "lock message kind", offset: at)
        }
    }
}

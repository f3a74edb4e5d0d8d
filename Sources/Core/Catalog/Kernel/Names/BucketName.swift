import Primitives
import Wire

/// The name of a bucket: 3 to 63 characters from `a-z 0-9 . -`, beginning and ending with a letter
/// or digit, without consecutive dots (Amazon S3, "Bucket naming rules").
public struct BucketName: Hashable, Comparable, ValidatedText, CustomStringConvertible {
    public let text: String
    /// The slot that holds the bucket and all its contents.
    public let slot: Slot

    /// Returns `nil` if the name is invalid.
    public init?(_ text: String) {
        var text = text
        guard let slot = text.withUTF8({ Self.isValid($0) ? Slot(hashing: $0) : nil }) else {
            return nil
        }
        (self.text, self.slot) = (text, slot)
    }

    public static func < (a: Self, b: Self) -> Bool { a.text < b.text }
    public var description: String { self.text }

    /// Whether the name is formatted as an IPv4 address. Clients would mistake it for a host, so
    /// new buckets may not have such a name (Amazon S3, "Bucket naming rules").
    public var isAddress: Bool {
        // Decoding a user's name asks this, and splitting allocates. So count the dots first.
        var text = self.text
        return text.withUTF8 { $0.count { $0 == UInt8(ascii: ".") } } == 3
            && text.splitBytes(separator: ".").allSatisfy { UInt8($0) != nil }
    }

    private static func isValid(_ name: UnsafeBufferPointer<UInt8>) -> Bool {
        guard CatalogLimits.bucketNameBytes.contains(name.count) else { return false }
        let dot = UInt8(ascii: ".")
        let dash = UInt8(ascii: "-")
        var previous = dot
        for byte in name {
            switch byte {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "0")...UInt8(ascii: "9"): break
            // `previous` starts as a dot, so this also rejects a leading dot. A leading dash is
            // rejected below.
            case dot: if previous == dot { return false }
            case dash: break
            default: return false
            }
            previous = byte
        }
        return name.first != dash && previous != dot && previous != dash
    }
}

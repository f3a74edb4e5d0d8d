internal import Primitives

/// The order of a cluster's intermediates, in which each replaces all lower ones.
///
/// The later start wins. Simultaneous rotations can start in the same second, and then the public
/// key decides, so that all nodes choose the same one.
public struct IntermediateRank: Comparable, Sendable {
    let validity: ClosedRange<Timestamp>
    private let publicKey: [UInt8]

    init(of certificate: OpaquePointer?) {
        self.validity = X509Fields.validity(of: certificate)
        self.publicKey = X509Fields.publicKey(of: certificate)
    }

    public static func < (a: Self, b: Self) -> Bool {
        a.validity.lowerBound == b.validity.lowerBound
            ? a.publicKey.lexicographicallyPrecedes(b.publicKey)
            : a.validity.lowerBound < b.validity.lowerBound
    }
}

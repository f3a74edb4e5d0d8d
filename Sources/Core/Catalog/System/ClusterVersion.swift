import Primitives
import Wire

/// The set of stored and wire formats that a cluster may use, like CockroachDB's cluster version.
///
/// A release writes nothing that belongs to a later version than the cluster's, so it can run
/// beside its predecessor, and be replaced by it. The version rises when the operator confirms an
/// upgrade, and never falls. CONTRIBUTING.md explains how to add one.
@Wire public struct ClusterVersion: WireMessage, Hashable, Comparable, CustomStringConvertible {
    /// The base formats.
    public static let first = Self(1)
    // Each of these is the newest version of the release in its name.
    public static let release01 = Self(2)
    public static let release02 = Self(3)
    public static let release03 = Self(4)
    public static let release04 = Self(5)

    /// The versions of a cluster whose data this release can open, and whose logs it can replicate.
    public static let supported = Self.first...Self.release04
    /// The oldest version at which this release serves. It has no code for running beside older
    /// releases, so below this version a node only waits for the version to be raised.
    public static let oldestServed = Self.release03
    /// The release that introduced the newest version. Once it is published, that can't change.
    public static let newestRelease = "0.4.0"

    /// Any number decodes, because a node must be able to learn that it is too old.
    @Label("_") public let rawValue: UInt16

    public var description: String { "\(self.rawValue)" }

    public static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
}

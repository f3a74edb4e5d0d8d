package import OrderedStorage
package import Primitives
internal import Wire

/// Makes a new cluster's incarnations start at a random number.
///
/// A chunk's key derives from its bucket's key and its name, which begins with an incarnation. A
/// restored cluster has the bucket keys of another, so a repeated incarnation would reuse AES-GCM
/// nonces. Every cluster is seeded, because its nodes are running before a restore begins.
package struct SeedIncarnations: Command {
    package static let rules = CommandRules(
        tag: 172, scope: .systemGroup, proposer: .leader, isIdempotent: true)

    /// The lowest seed. Clusters that earlier releases created count from 1.
    static let minSeed: UInt64 = 1 << 62

    /// A random number, of which 62 bits are used.
    package let random: UInt64

    package init(random: UInt64) { self.random = random }

    package enum Outcome: UInt8, CommandOutcome {
        case incarnationsSeeded = 172
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        if try entry.view.maxIncarnation() == 0 {
            let seed = StoredCount(Self.minSeed + self.random % Self.minSeed)
            entry.put(CatalogFamilies.rows, CatalogKeys.incarnation, seed.row)
        }
        return .incarnationsSeeded
    }
}

extension SeedIncarnations: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.random) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(random: try reader.read())
    }
}

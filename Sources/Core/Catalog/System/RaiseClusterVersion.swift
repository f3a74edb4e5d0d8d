import OrderedStorage
import Primitives
import Wire

/// Raises the cluster's version if every node supports it, whether that node is up or down.
///
/// It also sets the version of a new cluster, which has no nodes yet.
package struct RaiseClusterVersion: Command {
    package static let rules = CommandRules(
        tag: 241, scope: .systemGroup, proposer: .operator, isIdempotent: true)

    package let version: ClusterVersion

    package init(to version: ClusterVersion) { self.version = version }

    package enum Outcome: CommandOutcome {
        /// The cluster now has this version, which may be later than the requested one.
        case clusterVersion(ClusterVersion)
        /// These nodes last ran an older release. Nothing changed.
        case nodesBehind([NodeID])

        package func encode(into writer: inout ByteWriter) {
            switch self {
            case .clusterVersion(let version): writer.write(tag: 242) { $0.write(version) }
            case .nodesBehind(let nodes):
                writer.write(UInt8(243))
                writer.writeArray(nodes) { $0.write($1.rawValue) }
            }
        }

        package init(from reader: inout ByteReader) throws(FormatError) {
            switch try reader.read(UInt8.self) {
            case 242: self = .clusterVersion(try ClusterVersion(from: &reader))
            case 243:
                self = .nodesBehind(
                    try reader.readArray(field: "nodes", limit: CatalogLimits.nodes) {
                        (reader) throws(FormatError) in NodeID(try reader.read())
                    })
            default: throw reader.unknownOutcome
            }
        }
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        var table = try VersionTable.stored(in: entry.view) ?? VersionTable()
        guard self.version > table.current else { return .clusterVersion(table.current) }
        let behind = try entry.view.nodes().filter(\.isPeer).map(\.id)
            .filter { table.newest(of: $0) < self.version }
        guard behind.isEmpty else { return .nodesBehind(behind) }
        table.current = self.version
        table.write(to: entry)
        return .clusterVersion(self.version)
    }
}

extension RaiseClusterVersion: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.version) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(to: try ClusterVersion(from: &reader))
    }
}

import Consensus
import IORuntime
import Primitives
import Telemetry

/// The `outgoing/` and `incoming/` directories, which hold snapshots in transfer.
struct SnapshotDirectories: Sendable {
    static let outgoing = "outgoing"
    static let incoming = "incoming"

    /// The meta directory.
    private let root: String
    private let environment: any Environment
    private let logger: Logger

    init(_ settings: MetaSettings, _ services: MetaServices) {
        self.root = settings.directory
        self.environment = services.environment
        self.logger = services.logger
    }

    func outgoing(_ group: GroupID, _ id: SnapshotID) -> String {
        "\(self.root)/\(Self.outgoing)/\(group)-\(id)"
    }

    func incoming(_ group: GroupID, _ generation: UInt64) -> String {
        "\(self.root)/\(Self.incoming)/\(GroupState.name(of: group, generation))"
    }

    /// Removes a snapshot's directory, and logs a failure.
    func discard(_ directory: String) async {
        do { try await self.environment.withFiles { try $0.removeTree(directory) } } catch {
            self.logger.warning(
                "cannot remove snapshot files; will retry at the next start",
                ["directory": directory, "reason": "\(error)"])
        }
    }
}

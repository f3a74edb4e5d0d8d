import Primitives
import Wire

/// The result of a monitor's last round, which it sends with its next requests for reports. Its
/// size doesn't depend on the number of healthy stores and edges.
@Wire public struct HealthSummary: WireMessage, Equatable {
    private static let maxCount = 65_536
    private static let maxDetails = 5

    public var respondingCount: UInt32 = 0
    @Limit(Self.maxCount) public var down: [NodeID] = []
    /// The sum of the commit indexes of each node that has replicas and answered.
    @Limit(Self.maxCount) public var progress: [NodeID: UInt64] = [:]
    /// The first details of each failing check, by its name.
    @Limit(Self.maxCount, 64, Self.maxDetails, 256) public var details: [String: [String]] = [:]

    public var problems: [HealthProblem] {
        HealthCheck.allCases.compactMap { check in
            self.details[check.rawValue].map { HealthProblem(check, $0.map(NodeReport.text)) }
        }
    }
}

extension HealthSummary {
    public init(_ status: ClusterStatus) {
        self.init()
        self.respondingCount = UInt32(status.nodes.count { $0.isResponding })
        self.down = status.nodes.filter { $0.state == .down }.map { NodeID($0.id) }
        for member in status.nodes where member.staleSeconds == nil {
            guard let groups = member.report?.groups, !groups.isEmpty else { continue }
            self.progress[NodeID(member.id)] = groups.reduce(0) { $0 &+ $1.commit }
        }
        for problem in status.problems {
            var details = problem.details.prefix(Self.maxDetails).map(NodeReport.text)
            let omitted = problem.details.count - details.count
            if omitted > 0 { details[Self.maxDetails - 1] = "and \(omitted + 1) more" }
            self.details[problem.check.rawValue] = details
        }
    }
}

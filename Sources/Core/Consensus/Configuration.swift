import Primitives
import Wire

/// The membership of a Raft group: its voters and learners.
///
/// Voters change through a *joint* configuration, in which every decision needs a majority of both
/// the old and the new voters (joint consensus, Raft thesis §4.3). Single-server changes are not
/// used, because they are unsafe across a leader change without extra rules (Ongaro, raft-dev, July
/// 2015). Each configuration entry holds the complete configuration, so it can be read without
/// earlier ones.
public struct Configuration: Hashable, Sendable {
    /// The voters, sorted. In a joint configuration, the new voters.
    public let voters: [NodeID]
    /// The old voters of a joint configuration, sorted. Otherwise empty.
    public let outgoingVoters: [NodeID]
    /// The non-voting members, sorted. A voter that is being demoted is listed both here and in
    /// `outgoingVoters` until the change completes.
    public let learners: [NodeID]

    /// The maximum number of members, including learners.
    public static let maxMembers = 64

    public init(
        voters: some Sequence<NodeID>, outgoingVoters: some Sequence<NodeID> = [],
        learners: some Sequence<NodeID> = []
    ) {
        self.voters = Set(voters).sorted()
        self.outgoingVoters = Set(outgoingVoters).sorted()
        self.learners = Set(learners).sorted()
    }

    /// The configuration of a replica that has not received one yet. Such a replica accepts entries
    /// and responds to vote requests, but never campaigns.
    public static let unknown = Configuration(voters: [])

    /// Whether a change of voters is in progress.
    public var isJoint: Bool { !self.outgoingVoters.isEmpty }

    public var quorum: Quorum { Quorum(voters: self.voters, leaving: self.outgoingVoters) }

    /// All members, sorted and without duplicates.
    public var members: [NodeID] {
        Set(self.voters + self.outgoingVoters + self.learners).sorted()
    }

    /// Whether there is a voter, no voter is also a learner, and the group is within `maxMembers`.
    public var isWellFormed: Bool {
        !self.voters.isEmpty && self.members.count <= Self.maxMembers
            && self.learners.allSatisfy { !self.voters.contains($0) }
    }

    /// Returns the next configuration on the way to the given membership: a joint configuration if
    /// the voters change, otherwise the final one.
    public func step(toVoters voters: [NodeID], learners: [NodeID]) -> Configuration {
        let goal = Configuration(voters: voters, learners: learners)
        return goal.voters == self.voters
            ? goal
            : Configuration(
                voters: voters, outgoingVoters: self.voters, learners: learners)
    }

    /// The configuration that follows a joint one.
    public var withoutOutgoing: Configuration {
        Configuration(voters: self.voters, learners: self.learners)
    }
}

extension Configuration: CustomStringConvertible {
    /// The format used in logs and test scripts: `1,2,4 out=1,2,3 learn=5`.
    public var description: String {
        func list(_ nodes: [NodeID]) -> String { nodes.map(\.description).joined(separator: ",") }
        var words = [self.voters.isEmpty ? "none" : list(self.voters)]
        if self.isJoint { words.append("out=" + list(self.outgoingVoters)) }
        if !self.learners.isEmpty { words.append("learn=" + list(self.learners)) }
        return words.joined(separator: " ")
    }
}

/// The encoding of a configuration: version u8 (1), then the voters, outgoing voters and learners.
/// Each list is a count followed by u32 node IDs in ascending order.
extension Configuration: WireMessage {
    private static let version: UInt8 = 1

    public func encode(into writer: inout ByteWriter) {
        writer.write(Self.version)
        for nodes in [self.voters, self.outgoingVoters, self.learners] {
            writer.writeArray(nodes) { $0.write($1.rawValue) }
        }
    }

    public init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        try reader.readVersion(Self.version)
        self.init(
            voters: try reader.readNodes(field: "voters"),
            outgoingVoters: try reader.readNodes(field: "outgoing voters"),
            learners: try reader.readNodes(field: "learners"))
        guard self.isWellFormed || self == .unknown else {
            throw .invalid(field: "configuration", offset: at)
        }
    }
}

extension ByteReader {
    fileprivate mutating func readNodes(field: String) throws(FormatError) -> [NodeID] {
        let at = self.offset
        let nodes = try self.readArray(field: field, limit: Configuration.maxMembers) {
            (reader) throws(FormatError) in NodeID(try reader.read(UInt32.self))
        }
        for (previous, next) in zip(nodes, nodes.dropFirst()) where previous >= next {
            throw .invalid(field: field, offset: at)
        }
        return nodes
    }
}

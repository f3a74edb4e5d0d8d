import Primitives
import Wire

/// The members of a group, and which of them vote.
///
/// A group changes its voters through a *joint* configuration, in which decisions need the old and
/// the new voters (joint consensus, Raft thesis §4.3). It never changes them one voter at a time,
/// which is unsafe around a change of leader without further rules (Ongaro, raft-dev, July 2015).
/// Every configuration entry in a log contains the whole new configuration, so a replica can read
/// it without earlier ones.
package struct Configuration: Hashable, Sendable {
    /// The voters, in order. During a change, the new voters.
    package let voters: [NodeID]
    /// The voters before the current change, in order. Empty if no change is under way.
    package let outgoingVoters: [NodeID]
    /// Members that receive the log and don't vote, in order. A voter that becomes a learner is
    /// here and in `outgoingVoters` until the change ends.
    package let learners: [NodeID]

    /// The most members of a group, voters and learners together.
    package static let maximumMembers = 64

    package init(
        voters: some Sequence<NodeID>, outgoingVoters: some Sequence<NodeID> = [],
        learners: some Sequence<NodeID> = []
    ) {
        self.voters = Set(voters).sorted()
        self.outgoingVoters = Set(outgoingVoters).sorted()
        self.learners = Set(learners).sorted()
    }

    /// The configuration of a replica that has not received one yet. Such a replica accepts entries
    /// and answers vote requests, but never stands for election.
    package static let unknown = Configuration(voters: [])

    /// Whether a change of the voters is under way.
    package var isJoint: Bool { !self.outgoingVoters.isEmpty }

    package var quorum: Quorum { Quorum(voters: self.voters, leaving: self.outgoingVoters) }

    /// All members, in order, each once.
    package var members: [NodeID] {
        Set(self.voters + self.outgoingVoters + self.learners).sorted()
    }

    /// Whether a group can use this configuration.
    package var isWellFormed: Bool {
        !self.voters.isEmpty && self.members.count <= Self.maximumMembers
            && self.learners.allSatisfy { !self.voters.contains($0) }
    }

    /// The next configuration on the way to these members. It is the last one, unless the voters
    /// change.
    package func step(toVoters voters: [NodeID], learners: [NodeID]) -> Configuration {
        let goal = Configuration(voters: voters, learners: learners)
        return goal.voters == self.voters
            ? goal
            : Configuration(
                voters: voters, outgoingVoters: self.voters, learners: learners)
    }

    /// The configuration that ends a joint one.
    package var withoutOutgoing: Configuration {
        Configuration(voters: self.voters, learners: self.learners)
    }
}

extension Configuration: CustomStringConvertible {
    /// The form in log lines and scripts: `1,2,4 out=1,2,3 learn=5`.
    package var description: String {
        func list(_ nodes: [NodeID]) -> String { nodes.map(\.description).joined(separator: ",") }
        var words = [self.voters.isEmpty ? "nobody" : list(self.voters)]
        if self.isJoint { words.append("out=" + list(self.outgoingVoters)) }
        if !self.learners.isEmpty { words.append("learn=" + list(self.learners)) }
        return words.joined(separator: " ")
    }
}

/// The bytes of a configuration, in entries, rows and answers: version u8 (1), then voters,
/// outgoing voters and learners. Each list is its count and then its nodes as u32, in ascending
/// order.
extension Configuration: WireMessage {
    private static let version: UInt8 = 1

    package func encode(into writer: inout ByteWriter) {
        writer.write(Self.version)
        for nodes in [self.voters, self.outgoingVoters, self.learners] {
            writer.writeArray(nodes) { $0.write($1.rawValue) }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        let version = try reader.read(UInt8.self)
        guard version == Self.version else { throw .unknownVersion(Int(version)) }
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
        let nodes = try self.readArray(field: field, limit: Configuration.maximumMembers) {
            (reader) throws(FormatError) in NodeID(try reader.read(UInt32.self))
        }
        for (previous, next) in zip(nodes, nodes.dropFirst()) where previous >= next {
            throw .invalid(field: field, offset: at)
        }
        return nodes
    }
}

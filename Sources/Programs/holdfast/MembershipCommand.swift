import Cryptography
import IORuntime
import Node
import Primitives
import Settings

/// `holdfast node add|drain|undrain|remove|list`: changes the nodes of a running cluster. Needs the
/// cluster's authority.
struct MembershipCommand {
    static let help = """
        holdfast node list    --dir DIR
        holdfast node add     --dir DIR [--zone ZONE] [--host ADDRESS] [--base-port P]
        holdfast node drain   --dir DIR ID [--below-three]
        holdfast node undrain --dir DIR ID
        holdfast node remove  --dir DIR ID [--lost] [--accept-loss N]

        Changes the nodes of the running cluster in DIR, and updates DIR/env.

        list     shows every node, its state, and the groups in which it votes
        add      makes an identity with a new number, which you copy to the new machine.
                 The node becomes a voter if one is missing
        drain    moves the node's votes and chunks to others, and waits until that is
                 done. The node keeps serving requests
        undrain  cancels a drain
        remove   removes a node permanently and revokes its certificate

          --zone ZONE      what fails together with the node (the zone with the fewest
                           nodes, or its own if all zones have the same number)
          --host ADDRESS   its numeric address (that of the others)
          --base-port P    ports P+ID, P+400+ID, P+100+ID and P+200+ID, as with init
                           (the base of the others)
          --below-three    drain though fewer than three nodes remain: no more may fail
          --lost           remove a node without a drain: it will never start again
          --accept-loss N  remove it though it holds the last copy of exactly N chunks

        """
    static let verbs = ["list", "add", "drain", "undrain", "remove"]
    static let flags = ["lost", "below-three"]
    static let values = ["dir", "zone", "host", "base-port", "accept-loss"]
    private static let basePortRange = 1024...65_000
    /// How long the command waits for a drain. The drain continues after that.
    private static let drainTimeout: Duration = .seconds(600)

    private enum Verb: String {
        case list
        case add
        case drain
        case undrain
        case remove
    }

    private let verb: Verb
    private let directory: String
    private let node: NodeID?
    private let wish: JoiningNode.Wish
    private let isLost: Bool
    private let acceptedLoss: Int
    private let mayLeaveTwo: Bool

    init(_ options: ParsedOptions) throws(CommandError) {
        guard let verb = Verb(rawValue: options.operands[0]) else {
            throw .usage(
                "node \(options.operands[0]): there are add, drain, undrain, remove and list")
        }
        self.verb = verb
        let sources = SettingSources(options: options)
        do throws(SettingsError) {
            self.directory = try sources.require("dir").value
            self.wish = JoiningNode.Wish(
                zone: options.value("zone"), host: options.value("host"),
                basePort: try sources.number("base-port", in: Self.basePortRange))
            self.acceptedLoss = try sources.number("accept-loss", in: 0...Int.max) ?? 0
        } catch { throw .settings(error) }
        self.isLost = options.isGiven("lost")
        for option in ["lost", "accept-loss"] where options.isGiven(option) && verb != .remove {
            throw .usage("--\(option) belongs to remove")
        }
        self.mayLeaveTwo = options.isGiven("below-three")
        if self.mayLeaveTwo, verb != .drain { throw .usage("--below-three belongs to drain") }
        let number = options.operands.dropFirst().first
        switch verb {
        case .drain, .undrain, .remove:
            guard let id = number.flatMap({ UInt32($0) }), id > 0 else {
                throw .usage("node \(verb.rawValue): the number of a node is missing")
            }
            self.node = NodeID(id)
        case .list, .add:
            guard number == nil else {
                throw .usage("node \(verb.rawValue) takes no number: the cluster gives it")
            }
            self.node = nil
        }
    }

    func run(in environment: RealEnvironment) async throws(CommandError) {
        ProgramEnvironment.keepNewFilesPrivate()
        let (directory, files, now) = (self.directory, environment.files, environment.wallClock)
        do throws(OperatorError) {
            let identity = try await environment.blocking(.disk) {
                () throws(OperatorError) -> OperatorIdentity in
                try OperatorIdentity(clusterDirectory: directory, now: now, files)
            }
            let cluster = try ClusterOperator(identity, in: environment)
            switch (self.verb, self.node) {
            case (.add, _): try await self.add(to: cluster, identity, environment)
            case (.drain, let node?): try await self.drain(node, cluster, environment)
            case (.undrain, let node?):
                try await cluster.undrain(node)
                Self.say("node \(node) may vote again")
            case (.remove, let node?):
                try await cluster.remove(node, isLost: self.isLost, acceptedLoss: self.acceptedLoss)
                Self.say("node \(node) is removed; its certificate is refused from now on")
                try await self.nameNodes(
                    removed: cluster.removedNodes.union([node]), environment)
            case (.list, _), (_, nil): try await self.list(cluster)
            }
        } catch { throw .failed("\(error)") }
    }

    private func add(
        to cluster: ClusterOperator, _ identity: OperatorIdentity, _ environment: RealEnvironment
    ) async throws(OperatorError) {
        let (directory, files, wish) = (self.directory, environment.files, self.wish)
        let joining = try await environment.blocking(.disk) {
            () throws(OperatorError) -> JoiningNode in
            try JoiningNode(identity, clusterDirectory: directory, wish: wish, files)
        }
        let made = try await cluster.add(joining)
        let node = made.configuration.node
        let target = joining.identityDirectory(of: node)
        do throws(FileError) {
            try await environment.blocking(.disk) { () throws(FileError) in
                try made.write(into: target, files)
            }
        } catch {
            throw .refused(
                "node \(node) is registered and its identity could not be written: \(error); "
                    + "`holdfast node remove --lost` it, then add again")
        }
        Self.say(
            "made node \(node) in zone \(made.configuration.zone): \(target)\n"
                + "edge \(made.configuration.edge) admin \(made.configuration.admin)")
        try await self.nameNodes(removed: cluster.removedNodes, environment)
    }

    /// Updates the list of nodes in the file that shells source.
    private func nameNodes(
        removed: Set<NodeID>, _ environment: RealEnvironment
    ) async throws(OperatorError) {
        let (directory, files) = (self.directory, environment.files)
        try await environment.blocking(.disk) { () throws(OperatorError) in
            try ShellVariables.update(clusterDirectory: directory, without: removed, files)
        }
    }

    private func drain(
        _ node: NodeID, _ cluster: ClusterOperator, _ environment: RealEnvironment
    ) async throws(OperatorError) {
        try await cluster.beginDrain(of: node, mayLeaveTwo: self.mayLeaveTwo)
        let isDone = try await cluster.awaitDrain(
            of: node, by: environment.now + Self.drainTimeout
        ) { Self.say("node \(node) \($0)") }
        guard isDone else {
            throw .refused(
                "node \(node) is still needed; the drain goes on: see `holdfast node list` and "
                    + "`holdfast layout show`")
        }
        Self.say("node \(node) is drained: it votes nowhere, and others hold its chunks")
    }

    private func list(_ cluster: ClusterOperator) async throws(OperatorError) {
        for standing in try await cluster.standings() { Self.say(standing.description) }
    }

    private static func say(_ text: String) { Terminal.write(text + "\n", to: .output) }
}

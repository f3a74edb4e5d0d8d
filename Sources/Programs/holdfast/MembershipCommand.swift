import Catalog
import ClusterClient
import Cryptography
import FileClient
import Gateway
import IORuntime
import Node
import Primitives
import Settings
import Signing

/// `holdfast node add`, `drain`, `undrain`, `remove` and `list`: manage the nodes of a running
/// cluster. They need the cluster's certificate authority.
struct MembershipCommand {
    static let help = """
        Usage: holdfast node list|add --dir DIR [OPTIONS]
               holdfast node drain|undrain|remove|ok-to-stop --dir DIR ID [OPTIONS]

        Manage the nodes of the running cluster in DIR, and update DIR/env.

          list     list the nodes, their states and roles, and where they vote
          add      print the command with which one new node can join. It becomes a
                   voter if a group needs one
          drain    move the node's votes and chunks away while it serves, and wait
          undrain  cancel a drain
          remove   remove a node permanently and revoke its certificate
          ok-to-stop  exit with 1 if stopping the node now would make data unavailable

          --zone ZONE      add: the failure domain (default: the zone with the fewest
                           nodes, or a new one if every node has its own)
          --expires TIME   add: how long the token works (default 15m, at most 7d)
          --roles LIST     add: any of meta,store,edge (default: all three), or cache
          --url URL        add: the URL of a cache node; see holdfast help cache
          --force          drain: proceed even if fewer than three nodes would remain
          --lost           remove: skip the drain, because the node is permanently gone
          --accept-loss N  remove: accept losing the last copy of exactly N chunks

        """
    static let verbs = ["list", "add", "drain", "undrain", "remove", "ok-to-stop"]
    static let flags = ["lost", "force"]
    static let values = ["dir", "zone", "expires", "roles", "url", "accept-loss"]
    private static let defaultTokenSeconds: Int64 = 900
    private static let tokenSecondsRange: ClosedRange<Int64> = 1...7 * 86_400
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
    private let roles: NodeRoles
    private let zone: String?
    private let url: PublicURL?
    private let tokenSeconds: Int64
    private let isLost: Bool
    private let acceptedLoss: Int
    private let force: Bool

    init(_ options: ParsedOptions) throws {
        guard let verb = Verb(rawValue: options.operands[0]) else {
            throw CommandError.unknownCommand(options.operands[0], of: "node", Self.verbs)
        }
        self.verb = verb
        self.directory = try options.clusterDirectory()
        let names = options.value("roles")?.splitBytes(separator: ",")
        guard let roles = names.map({ NodeRoles(names: $0) }) ?? NodeRoles.all else {
            throw CommandError.usage("--roles must list any of meta, store and edge, or be cache")
        }
        let url = try options.cacheURL()
        if url != nil, roles != .cache {
            throw CommandError.option("url", requires: "add --roles cache")
        }
        if url == nil, roles == .cache { throw CommandError.usage("--roles cache requires --url") }
        (self.roles, self.url, self.zone) = (roles, url, options.value("zone"))
        if let zone = self.zone,
            !(1...NewCluster.zoneLimitBytes).contains(zone.utf8.count)
                || zone.contains(where: \.isWhitespace)
        {
            throw CommandError.usage(
                "--zone must be one word of at most \(NewCluster.zoneLimitBytes) bytes")
        }
        let sources = SettingSources(options: options)
        self.tokenSeconds =
            try sources.seconds("expires", in: Self.tokenSecondsRange)
            ?? Self.defaultTokenSeconds
        self.acceptedLoss = try sources.number("accept-loss", in: 0...Int.max) ?? 0
        self.isLost = options.isGiven("lost")
        for option in ["lost", "accept-loss"] where options.isGiven(option) && verb != .remove {
            throw CommandError.option(option, requires: "remove")
        }
        self.force = options.isGiven("force")
        if self.force, verb != .drain { throw CommandError.option("force", requires: "drain") }
        for option in ["roles", "zone", "expires"] where options.isGiven(option) && verb != .add {
            throw CommandError.option(option, requires: "add")
        }
        let number = options.operands.dropFirst().first
        switch verb {
        case .drain, .undrain, .remove:
            guard let id = number.flatMap({ UInt32($0) }), id > 0 else {
                throw CommandError.usage("node \(verb.rawValue) requires a node ID")
            }
            self.node = NodeID(id)
        case .list, .add:
            guard number == nil else {
                throw CommandError.usage("node \(verb.rawValue) takes no arguments")
            }
            self.node = nil
        }
    }

    func run(in environment: RealEnvironment) async throws {
        ProgramEnvironment.keepNewFilesPrivate()
        try await ClusterOperator.run(clusterDirectory: self.directory, in: environment) {
            cluster, identity in
            switch (self.verb, self.node) {
            case (.add, _):
                try await self.add(by: OperatorAuthority(cluster, root: identity.authority))
            case (.drain, let node?): try await self.drain(node, cluster, environment)
            case (.undrain, let node?):
                try await cluster.undrain(node)
                OutputLine.write("node \(node) is active again")
            case (.remove, let node?):
                try await cluster.remove(node, isLost: self.isLost, acceptedLoss: self.acceptedLoss)
                OutputLine.write("removed node \(node) and revoked its certificate")
                if cluster.cluster.nodes.contains(where: {
                    $0.id == node && $0.roles.contains(.meta)
                }) {
                    OutputLine.write(
                        "it had the intermediate's key; unless its disk is destroyed, run "
                            + "`holdfast key rotate-intermediate`")
                }
                try await self.updateDirectory(
                    removed: cluster.removedNodes.union([node]), environment)
            case (.list, _), (_, nil):
                try await self.list(cluster)
                try await self.updateDirectory(removed: cluster.removedNodes, environment)
            }
        }
    }

    private func add(by authority: OperatorAuthority) async throws(OperatorError) {
        let token = try await authority.invite(
            roles: self.roles, zone: self.zone, url: self.url,
            lifetime: .seconds(self.tokenSeconds))
        let span = TransferText.span(seconds: UInt64(self.tokenSeconds))
        Terminal.write(
            "To add node \(token.node), run this on its machine within \(span):\n", to: .errors)
        OutputLine.write("holdfast server --data DIR --join \(token.text)")
    }

    /// Updates the node addresses in the cluster's `env` file, and marks the directories of removed
    /// nodes, so that `cluster/up` doesn't start them.
    private func updateDirectory(
        removed: Set<NodeID>, _ environment: RealEnvironment
    ) async throws(OperatorError) {
        let (directory, files) = (self.directory, environment.files)
        try await environment.blocking(.disk) { () throws(OperatorError) in
            try ShellVariables.update(clusterDirectory: directory, without: removed, files)
            do throws(FileError) {
                let path = ShellVariables.path(in: directory)
                if try files.status(path) != nil {
                    try ProgramEnvironment.giveToDirectoryOwner(path)
                }
            } catch { throw .unreadable(path: directory, "\(error)") }
            for node in removed {
                let path = "\(directory)/node-\(node)"
                do throws(FileError) {
                    guard try files.status(path) != nil, try files.status(path + "/removed") == nil
                    else { continue }
                    try files.replace(path + "/removed", with: [])
                } catch { throw .refused("cannot mark \(path) as removed: \(error)") }
            }
        }
    }

    private func drain(
        _ node: NodeID, _ cluster: ClusterOperator, _ environment: RealEnvironment
    ) async throws(OperatorError) {
        try await cluster.beginDrain(of: node, force: self.force)
        let isDone = try await cluster.awaitDrain(
            of: node, by: environment.now + Self.drainTimeout
        ) { OutputLine.write("node \(node) \($0)") }
        guard isDone else {
            throw .refused(
                "timed out; node \(node) is still draining, see `holdfast node list` and "
                    + "`holdfast layout show`")
        }
        OutputLine.write("node \(node) is drained and can be removed")
    }

    private func list(_ cluster: ClusterOperator) async throws(OperatorError) {
        for member in try await cluster.memberships() { OutputLine.write(member.description) }
    }

}

import Catalog
import Cryptography
import DriveAccess
import IORuntime
import Node
import Placement
import Primitives
import Settings

/// `holdfast init`: creates the identities of several nodes at once, in a *cluster directory*.
///
/// Node I's is in `node-I/identity/`. `NewCluster.writeOperatorFiles` lists the other files.
struct InitCommand {
    static let subcommand = Subcommand(
        name: "init", summary: ServerCommand.subcommand.summary,
        help: """
            Usage: holdfast init --dir DIR --nodes N [OPTIONS]

            Create a cluster's node identities, certificate authority, first access key and
            first user in DIR, which must be new or empty. No node is started. The user is
            the administrator admin, whose password is written to DIR/admin-password.

              --dir DIR          the cluster directory to create
              --nodes N          1, or 3 to 99; five nodes tolerate the loss of any two
              --data-groups G    initial Raft groups for the metadata, 1 to 400 (default 4;
                                 with the system group, each of five nodes leads one)
              --base-port P      the Ith node on a host listens on P+I (HTTP), P+400+I
                                 (HTTPS), P+100+I (admin), P+200+I (peers) (default 9000)
              --host HOST,…      the name or IP address of each node, or one for all
                                 (default 127.0.0.1). HTTP and admin stay on loopback
              --zones ZONE,…     the failure domain of each node, such as a rack or a site
                                 (default: one per host). With three zones, each stores a
                                 copy of everything, so give them equal capacity
              --if-needed        succeed without a change if DIR already has a cluster
              --json             print JSON; see holdfast help json
              --plain-http       also serve unencrypted HTTP on --host; anyone on the
                                 network path can read signatures and data
              --expose-admin     also serve the admin port on --host; anyone who can reach
                                 it can read metrics, health and status

            """,
        parser: OptionParser(
            flags: ["plain-http", "expose-admin", "json", "if-needed"],
            values: ["dir", "nodes", "data-groups", "base-port", "host", "zones"]),
        isForOperators: true,
        run: { options, environment in
            try await InitCommand(options).run(in: environment)
            return 0
        })

    private static let nodesRange = 1...99
    private static let defaultBasePort = 9000
    /// Keeps every port of every node between 1024 and 65535.
    private static let basePortRange = 1024...65_000
    private static let defaultHost = "127.0.0.1"

    private let directory: String
    private let plans: [NewCluster.NodePlan]
    private let dataGroups: Int

    init(_ options: ParsedOptions) throws {
        let sources = SettingSources(options: options)
        let directory = try SettingSources(
            options: options, variables: ProgramEnvironment.variables
        )
        .require("dir").value
        let count = try sources.number("nodes", in: Self.nodesRange)
        let dataGroups = try sources.number("data-groups", in: NewCluster.dataGroupsRange)
        let basePort = try sources.number("base-port", in: Self.basePortRange)
        guard let count else {
            throw CommandError.usage("missing option '--nodes': expected 1, or 3 to 99")
        }
        guard count != 2 else {
            throw CommandError.usage(
                "a cluster can't have two nodes: a quorum needs both, so it would fail twice as "
                    + "often as one node. Use 1, or 3 or more")
        }
        let hosts = SettingSources.list(options.value("host")?.lowercased() ?? Self.defaultHost)
        guard hosts.count == 1 || hosts.count == count else {
            throw CommandError.usage(
                "--host has \(hosts.count) addresses for \(count) nodes; pass one per node, or "
                    + "one for all"
            )
        }
        for host in hosts where !AddressSettings.isHost(host) {
            throw CommandError.usage("--host: '\(host)' is not a host name or IP address")
        }
        let zones = options.value("zones").map { SettingSources.list($0) }
        if let zones, zones.count != count {
            throw CommandError.usage(
                "--zones has \(zones.count) zones for \(count) nodes; pass one per node")
        }
        for zone in zones ?? [] { try NodeCommand.check(zone: zone) }
        self.directory = Self.absolute(directory)
        self.dataGroups = dataGroups ?? NewCluster.defaultDataGroups
        self.plans = Self.plans(
            count, basePort: basePort ?? Self.defaultBasePort,
            hosts: hosts, zones: zones,
            exposesHTTP: options.flag("plain-http"),
            exposesAdmin: options.flag("expose-admin"))
    }

    /// Creates the files. Never changes an existing file.
    func run(in environment: any Environment) async throws {
        ProgramEnvironment.keepNewFilesPrivate()
        let directory = self.directory
        try await environment.withFiles { try Self.checkIsNew(directory, $0) }
        let passwords = PasswordHashing(environment)
        let password = passwords.generatePassword()
        let record = try await passwords.record(of: password)
        let cluster: NewCluster
        do {
            cluster = try NewCluster(
                nodes: self.plans, dataGroups: self.dataGroups, now: environment.wallClock,
                password: record, randomness: environment.randomBytes)
        } catch { throw CommandError.failed("cannot create the cluster: \(error)") }
        do {
            try await environment.withFiles { files in
                for identity in cluster.identities {
                    try identity.write(
                        into: "\(directory)/node-\(identity.configuration.node)/identity", files)
                }
                try cluster.writeOperatorFiles(password: password, into: directory, files)
            }
        } catch { throw CommandError.failed("\(error); remove \(directory) before trying again") }
        let count = self.plans.count
        Results.write(
            "created cluster \(cluster.cluster) with \(count) \(count == 1 ? "node" : "nodes") "
                + "in \(directory)\nthe first user is \(NewCluster.administrator); the password "
                + "is in \(directory)/admin-password",
            json: [
                "cluster": "\(cluster.cluster)", "nodes": count, "directory": directory,
                "passwordFile": "\(directory)/admin-password",
            ])
    }

    private static func checkIsNew(_ directory: String, _ files: any FileSystem) throws {
        guard try !files.exists(directory + "/env") else {
            throw CommandError.failed(
                "\(directory) already contains a cluster, whose keys would be overwritten; "
                    + "choose another --dir, or remove the cluster and its data first",
                code: .alreadyExists)
        }
        guard try !files.exists(directory) || files.list(directory).isEmpty else {
            throw CommandError.failed(
                "\(directory) is not empty (an earlier init may have been interrupted); remove "
                    + "it or choose another --dir")
        }
    }
}

extension InitCommand {
    static func plans(
        _ count: Int, basePort: Int, hosts: [String], zones: [String]?, exposesHTTP: Bool,
        exposesAdmin: Bool
    ) -> [NewCluster.NodePlan] {
        let hosts = (0..<count).map { hosts[$0 % hosts.count] }
        // By default, the nodes on one machine share a zone, which is named after the first of
        // them. All loopback addresses, such as 127.0.0.1 and 127.0.0.2, are one machine.
        let machines = hosts.map { SocketAddress(host: $0, port: 0).isLoopback ? "localhost" : $0 }
        let zones =
            zones
            ?? machines.map {
                NodeDescriptor.ownZone(of: NodeID(UInt32(machines.firstIndex(of: $0) ?? 0) + 1))
            }
        return (1...count).map { number in
            NewCluster.NodePlan(
                node: NodeID(UInt32(number)), zone: zones[number - 1],
                host: hosts[number - 1], base: basePort,
                position: hosts.prefix(number).count { $0 == hosts[number - 1] },
                exposesHTTP: exposesHTTP,
                exposesAdmin: exposesAdmin)
        }
    }

    /// Resolves a path against the current directory.
    static func absolute(_ path: String) -> String {
        guard !path.hasBytePrefix("/"), let current = ProgramEnvironment.currentDirectory else {
            return path
        }
        return current + "/" + path
    }
}

import Catalog
import Cryptography
import DriveAccess
import IORuntime
import Node
import Primitives
import Settings

/// `holdfast init`: makes the files that a new cluster needs before its first node starts.
///
/// | below DIR             | content                                                          |
/// |-----------------------|------------------------------------------------------------------|
/// | `node-I/identity/`    | the identity of node I, which the operator copies to its machine |
/// | `authority/ca.pem`    | the certificate that clients of HTTPS trust                      |
/// | `authority/ca.key`    | signs certificates for more nodes; must stay with the operator   |
/// | `admin-password`      | of the first user, admin, who manages the others               |
/// | `env`                 | variables for a shell: edges, access key, secret; written last   |
struct InitCommand {
    static let subcommand = Subcommand(
        name: "init", summary: "create the identities of a new cluster's nodes",
        help: """
            holdfast init --dir DIR --nodes N [--data-groups G] [--base-port P]
                          [--host ADDRESS,…] [--zones ZONE,…] [--plain-http] [--open-admin]

            Creates the identities of a new cluster's nodes, its certificate authority, its
            first access key and its first user in DIR. Starts nothing. DIR must be new or
            empty. The user is admin, and may manage others; DIR/admin-password has the
            password.

              --dir DIR          the directory to create
              --nodes N          1, or 3 to 99; five tolerate the loss of any two
              --data-groups G    Raft groups that share the metadata, 1 to 64 (4: with the
                                 system group, each of five nodes leads one)
              --base-port P      node I listens on P+I (HTTP), P+400+I (HTTPS), P+100+I
                                 (admin) and P+200+I (nodes) (9000)
              --host ADDRESS,…   the numeric address of each node, or one for all of them
                                 (127.0.0.1). HTTP and admin still listen on 127.0.0.1 only
              --zones ZONE,…     what fails together with each node: a rack, a site. Copies
                                 go to different zones. Each of three zones holds a copy of
                                 everything, so keep them equal (each node its own zone)
              --plain-http       also serve HTTP without TLS on that address: anyone on the
                                 network path can read signatures and bodies
              --open-admin       also serve admin on that address: anyone who reaches it can
                                 read metrics, health and status without a key

            """,
        parser: OptionParser(
            flags: ["plain-http", "open-admin"],
            values: ["dir", "nodes", "data-groups", "base-port", "host", "zones"]),
        run: { options, environment async throws(CommandError) in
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

    init(_ options: ParsedOptions) throws(CommandError) {
        let sources = SettingSources(options: options)
        let (directory, count, dataGroups, basePort): (String, Int?, Int?, Int?)
        do throws(SettingsError) {
            directory = try sources.require("dir").value
            count = try sources.number("nodes", in: Self.nodesRange)
            dataGroups = try sources.number("data-groups", in: NewCluster.dataGroupsRange)
            basePort = try sources.number("base-port", in: Self.basePortRange)
        } catch { throw .settings(error) }
        guard let count else { throw .usage("--nodes is missing: 1, or 3 to 99") }
        guard count != 2 else {
            throw .usage(
                "two nodes cannot go on without each other: neither alone is a majority, so a "
                    + "cluster of two fails twice as often as one node; take 1, or 3 and more")
        }
        let hosts = SettingSources.list(options.value("host") ?? Self.defaultHost)
        guard hosts.count == 1 || hosts.count == count else {
            throw .usage(
                "--host names \(hosts.count) addresses for \(count) nodes: give one for each, or one"
            )
        }
        for host in hosts where !SocketAddress(host: host, port: 1).isNumeric {
            throw .usage("--host: \(host) is not a numeric address")
        }
        let zones = options.value("zones").map { SettingSources.list($0) }
        if let zones, zones.count != count {
            throw .usage("--zones names \(zones.count) zones for \(count) nodes: give one for each")
        }
        for zone in zones ?? [] where zone.utf8.count > NewCluster.zoneLimitBytes {
            throw .usage("--zones: \(zone) is longer than \(NewCluster.zoneLimitBytes) bytes")
        }
        self.directory = Self.absolute(directory)
        self.dataGroups = dataGroups ?? NewCluster.defaultDataGroups
        self.plans = Self.plans(
            count, basePort: basePort ?? Self.defaultBasePort,
            hosts: hosts, zones: zones,
            isPlainAnywhere: options.flag("plain-http"),
            isAdminAnywhere: options.flag("open-admin"))
    }

    /// Makes the files. Changes no existing file.
    func run(in environment: any Environment) async throws(CommandError) {
        ProgramEnvironment.keepNewFilesPrivate()
        let files = environment.files
        let directory = self.directory
        try await environment.blocking(.disk) { () throws(CommandError) in
            try Self.checkIsNew(directory, files)
        }
        let passwords = PasswordHashing(environment)
        let password = passwords.makePassword()
        guard let record = await passwords.record(of: password, from: nil) else {
            throw .failed("there is no memory to hash a password")
        }
        let cluster: NewCluster
        do throws(NewCluster.Failure) {
            cluster = try NewCluster(
                nodes: self.plans, dataGroups: self.dataGroups, now: environment.wallClock,
                password: record, randomness: environment.randomBytes)
        } catch { throw .failed("the cluster cannot be made: \(error)") }
        let doors = self.plans.map {
            ShellVariables.Doors(edge: $0.edge, https: $0.https, admin: $0.admin)
        }
        let variables = ShellVariables(of: cluster, doors: doors, directory: directory).text
        do throws(FileError) {
            try await environment.blocking(.disk) { () throws(FileError) in
                try Self.write(
                    cluster, password: password, variables: variables, into: directory, files)
            }
        } catch { throw .failed("\(error); remove \(directory) before the next try") }
        let count = self.plans.count
        Terminal.write(
            "made cluster \(cluster.cluster) of \(count) \(count == 1 ? "node" : "nodes") in "
                + "\(directory)\nthe first user is \(NewCluster.administrator), with the password in "
                + "\(directory)/admin-password\n", to: .output)
    }

    private static func checkIsNew(
        _ directory: String, _ files: any FileSystem
    ) throws(CommandError) {
        let (isCluster, isEmpty): (Bool, Bool)
        do throws(FileError) {
            isCluster = try files.status(directory + "/env") != nil
            let isThere = try files.status(directory) != nil
            isEmpty = isThere ? try files.list(directory).isEmpty : true
        } catch { throw .failed("\(error)") }
        guard !isCluster else {
            throw .failed(
                "\(directory) holds a cluster already, and making another would destroy its keys: "
                    + "choose another --dir, or remove this one with its data first")
        }
        guard isEmpty else {
            throw .failed(
                "\(directory) is not empty and holds no whole cluster (an earlier init may have "
                    + "stopped half-way): remove it or choose another --dir")
        }
    }

    /// Writes `env` last, so that a directory without it is recognised as incomplete.
    private static func write(
        _ cluster: NewCluster, password: String, variables: String, into directory: String,
        _ files: any FileSystem
    ) throws(FileError) {
        for identity in cluster.identities {
            try identity.write(
                into: "\(directory)/node-\(identity.configuration.node)/identity", files)
        }
        let authority = directory + "/authority"
        try files.makeDirectory(authority)
        try files.replace(
            authority + "/ca.key", with: Array(cluster.authority.pem.keyPEM.utf8))
        try files.replace(
            authority + "/ca.pem", with: Array(cluster.authority.pem.certificatePEM.utf8))
        try files.replace(directory + "/admin-password", with: Array("\(password)\n".utf8))
        try files.replace(ShellVariables.path(in: directory), with: Array(variables.utf8))
    }
}

extension InitCommand {
    static func plans(
        _ count: Int, basePort: Int, hosts: [String], zones: [String]?, isPlainAnywhere: Bool,
        isAdminAnywhere: Bool
    ) -> [NewCluster.NodePlan] {
        (1...count).map { number in
            NewCluster.NodePlan(
                node: NodeID(UInt32(number)), zone: zones?[number - 1],
                host: hosts[(number - 1) % hosts.count], base: basePort,
                isPlainAnywhere: isPlainAnywhere,
                isAdminAnywhere: isAdminAnywhere)
        }
    }

    private static func absolute(_ path: String) -> String {
        guard !path.hasBytePrefix("/"), let current = ProgramEnvironment.currentDirectory else {
            return path
        }
        return current + "/" + path
    }
}

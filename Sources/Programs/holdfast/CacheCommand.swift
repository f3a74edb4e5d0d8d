import Catalog
import FileClient
import Gateway
import IORuntime
import Node
import Primitives
import Settings
import Signing

/// `holdfast cache`: configures and fills cache nodes, and shows and empties any node's cache.
enum CacheCommand {
    static let subcommand = Subcommand(
        name: "cache", summary: NodeCommand.subcommand.summary,
        help: """
            Usage: holdfast cache status|purge --admin HOST:PORT,…
                   holdfast cache set --dir DIR ID [OPTIONS]
                   holdfast cache warm PATH [--node URL] [--quiet]

              status  show the hit ratio and bytes served by tier of edges and cache nodes
              purge   empty the caches of these nodes. Run it on their machine
              set     change a cache node that holdfast node add --roles cache has created
              warm    load a file or folder into a cache node's disk tier. It acts as a
                      user, like holdfast get; see holdfast help connection

              --url URL             set: the URL at which clients reach the node
              --networks LIST       set: the clients that should download through it, such
                                    as 10.1.0.0/16,2001:db8::/32, or none
              --max-staleness TIME  set: how long it serves cached files without hearing
                                    from the cluster, which delays revocations (default 5s)
              --forwarding on|off   set: pass all other requests to the cluster. The node
                                    then sees passwords and sessions (default off)
              --node URL            warm: the cache node. After holdfast login, the
                                    default is the one for this machine's network

            """,
        verbs: Self.options.map(\.verb),
        parser: OptionParser(
            flags: ["quiet"],
            values: Set(Self.options.flatMap(\.names)).subtracting(["quiet"]).sorted(),
            operands: 1...2, operandName: "status|purge|set|warm"),
        run: { options, environment in
            let verb = options.operands[0]
            try Self.check(options, for: verb)
            switch verb {
            case "set": return try await Self.set(options, environment)
            case "warm": return try await CacheWarmCommand.run(options, environment)
            case "purge": return try await Self.purge(options, environment)
            default: return try await Self.status(options, environment)
            }
        })

    /// The options of each verb.
    private static let options: [(verb: String, names: [String])] = [
        ("status", ["admin"]),
        ("purge", ["admin"]),
        ("set", ["dir", "url", "networks", "max-staleness", "forwarding"]),
        ("warm", ["node", "quiet"] + ClientSettings.optionNames),
    ]

    private static func check(_ parsed: ParsedOptions, for verb: String) throws {
        guard let own = self.options.first(where: { $0.verb == verb }) else {
            throw CommandError.unknownCommand(verb, of: "cache", self.options.map(\.verb))
        }
        for other in self.options {
            for name in other.names where parsed.isGiven(name) && !own.names.contains(name) {
                throw CommandError.option(name, requires: other.verb)
            }
        }
    }

    private static func status(
        _ options: ParsedOptions, _ environment: RealEnvironment
    ) async throws -> Int32 {
        let client = StatusClient(environment, loop: environment.loops[0])
        let results = await client.views(at: try await self.addresses(options, environment))
        let table = CacheTable(results.compactMap { try? $0.get() })
        guard !table.isEmpty else {
            throw CommandError.failed("no edge or cache node is responding")
        }
        for line in table.lines { OutputLine.write(line) }
        return ExitStatus.success
    }

    private static func purge(
        _ options: ParsedOptions, _ environment: RealEnvironment
    ) async throws -> Int32 {
        // HOLDFAST_ADMIN lists all edges, whose caches shouldn't be emptied by accident.
        guard options.isGiven("admin") else {
            throw CommandError.usage("cache purge requires --admin")
        }
        let client = StatusClient(environment, loop: environment.loops[0])
        var status = ExitStatus.success
        for address in try await self.addresses(options, environment) {
            do throws(NodeStatusError) {
                try await client.purgeCache(at: address)
                OutputLine.write("purged the cache of \(address)")
            } catch {
                var hint = ""
                if error == .refused(status: 403) { hint = "; run this on its machine" }
                if error == .refused(status: 503) {
                    hint = "; its memory was emptied, but its disk is read-only, failing or slow"
                }
                ErrorLine.write("cannot purge the cache of \(address): \(error)\(hint)")
                status = ExitStatus.failure
            }
        }
        return status
    }

    private static func addresses(
        _ options: ParsedOptions, _ environment: RealEnvironment
    ) async throws -> [SocketAddress] {
        guard options.operands.count == 1 else {
            throw CommandError.usage("unexpected argument '\(options.operands[1])'")
        }
        let files = environment.files
        return try await environment.blocking(.disk) {
            try ClientSettings.adminAddresses(
                options, variables: ProgramEnvironment.variables, files: files)
        }
    }

    private static func set(
        _ options: ParsedOptions, _ environment: RealEnvironment
    ) async throws -> Int32 {
        guard let id = options.operands.dropFirst().first.flatMap({ UInt32($0) }), id > 0 else {
            throw CommandError.usage("cache set requires a node ID")
        }
        let (url, networks) = (try options.cacheURL(), try self.networks(options))
        let sources = SettingSources(options: options)
        let seconds = try sources.seconds("max-staleness", in: CacheSite.stalenessSeconds)
        let forwarding = try sources.isOn("forwarding")
        let directory = try options.clusterDirectory()
        try await ClusterOperator.run(clusterDirectory: directory, in: environment) {
            cluster, _ in
            let site = try await cluster.changeCacheSite(of: NodeID(id)) { site in
                if let url { site.url = url.description }
                if let networks { site.networks = networks }
                if let seconds { site.maxStaleness = .seconds(seconds) }
                if let forwarding { site.allowsForwarding = forwarding }
            }
            OutputLine.write("node \(id): \(site.summary)")
        }
        return ExitStatus.success
    }

    private static func networks(_ options: ParsedOptions) throws -> [IPNetwork]? {
        guard let text = options.value("networks") else { return nil }
        let items = text == "none" ? [] : SettingSources.list(text)
        let networks = items.compactMap { IPNetwork($0) }
        guard networks.count == items.count, networks.count <= CacheSite.maxNetworks else {
            let expected = "up to \(CacheSite.maxNetworks) networks such as 10.1.0.0/16, or none"
            throw SettingsError.malformed("--networks", value: text, expected: expected)
        }
        return networks
    }
}

extension ParsedOptions {
    /// Returns the value of `--url`, if it is given.
    func cacheURL() throws -> PublicURL? {
        guard let text = self.value("url") else { return nil }
        guard let url = PublicURL(text) else {
            throw SettingsError.malformed("--url", value: text, expected: "https://HOST[:PORT]")
        }
        return url
    }
}

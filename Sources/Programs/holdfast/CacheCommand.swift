import Catalog
import FileClient
import Gateway
import Health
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
            \(Self.verbs.usage(of: "cache"))

            \(Self.verbs.summaries)

              --admin LIST          status, route, purge: admin addresses, as HOST:PORT,…
              --url URL             set: the URL at which clients reach the node
              --networks LIST       set: its clients, as 10.1.0.0/16,2001:db8::/32, or none
              --location LAT,LON    set: where a public node is, or none. Implies --redirect
              --signed-in on|off    set: its location attracts private files too
              --redirect on|off     set: its clients can all reach it, so redirect links
              --max-staleness TIME  set: how long it serves cached files without hearing
                                    from the cluster, which delays revocations (default 5s)
              --forwarding on|off   set: pass all other requests to the cluster. The node
                                    then sees passwords and sessions (default off)
              --node URL            warm: the cache node (default after login: your own)

            """,
        verbs: Self.verbs)

    private static let verbs: [Verb] = [
        Verb(
            "status", "[--dir DIR] [--admin LIST]",
            help: "show the hit ratio and bytes served by tier of edges and cache nodes",
            run: Self.status),
        Verb(
            "route", "ADDRESS [--dir DIR] [--admin LIST]",
            help: "show where the downloads of an IP address go, and why", run: Self.route),
        // HOLDFAST_ADMIN lists all edges, whose caches shouldn't be emptied by accident.
        Verb(
            "purge", "--admin LIST",
            help: "empty the caches of these nodes. Run it on their machine", run: Self.purge),
        Verb(
            "set", "ID [--dir DIR] [OPTIONS]",
            also: "[--url URL] [--networks LIST] [--max-staleness TIME] [--forwarding on|off] "
                + "[--redirect on|off] [--location LAT,LON] [--signed-in on|off]",
            help: "change a cache node that holdfast node add --roles cache has created",
            run: Self.set),
        Verb(
            "warm", "PATH [--node URL] [--quiet]",
            also: VerbSyntax.synopsis(values: ClientSettings.optionNames),
            help: "load a file or folder into a cache node's disk tier. It acts as a user, "
                + "like holdfast get; see holdfast help connection", run: CacheWarmCommand.run),
    ]

    private static func status(_ call: Invocation) async throws {
        let (client, nodes) = try await call.options.admin(in: call.environment)
        let results = await client.views(at: nodes)
        let table = CacheTable(results.compactMap { try? $0.get() })
        guard !table.isEmpty else {
            throw CommandError.failed("no edge or cache node is responding", code: .unavailable)
        }
        if Results.isJSON { return try call.list(table.caches, json: { $0 }, cells: { _ in [] }) }
        for line in table.lines { OutputLine.write(line) }
    }

    /// Each edge has its own database and location, so their answers can differ.
    private static func route(_ call: Invocation) async throws {
        let text = call.operands[0]
        guard let address = IPAddress(text)?.canonicalText else {
            throw SettingsError.malformed("ADDRESS", value: text, expected: "an IP address")
        }
        let (client, nodes) = try await call.options.admin(in: call.environment)
        if Results.isJSON {
            var hasAnswer = false
            for (node, result) in zip(nodes, await client.destinations(of: address, at: nodes)) {
                guard case .success(let destinations) = result else { continue }
                Results.write(json: ["admin": node.description, "destinations": destinations])
                hasAnswer = true
            }
            if hasAnswer { return }
            throw CommandError.failed("no edge is responding", code: .unavailable)
        }
        let results = await nodes.concurrentResults { node throws(NodeStatusError) -> [String] in
            try await client.route(of: address, at: node)
        }
        var answers: [(edges: String, lines: [String])] = []
        for (node, result) in zip(nodes, results) {
            guard case .success(let lines) = result else { continue }
            if let index = answers.firstIndex(where: { $0.lines == lines }) {
                answers[index].edges += ", \(node)"
            } else {
                answers.append(("\(node)", lines))
            }
        }
        guard !answers.isEmpty else {
            throw CommandError.failed("no edge is responding", code: .unavailable)
        }
        for answer in answers {
            if answers.count > 1 { OutputLine.write("According to \(answer.edges):") }
            for line in answer.lines { OutputLine.write(line) }
        }
    }

    private static func purge(_ call: Invocation) async throws {
        let (client, nodes) = try await call.options.admin(in: call.environment)
        var status = ExitStatus.success
        for address in nodes {
            do {
                try await client.purgeCache(at: address)
                Results.write(
                    "purged the cache of \(address)", json: ["admin": address.description])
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
        try ExitStatus.check(status)
    }

    private static func set(_ call: Invocation) async throws {
        let node = try call.node()
        let (url, networks) = (try call.options.cacheURL(), try self.networks(call.options))
        let seconds = try call.settings.seconds("max-staleness", in: CacheSite.stalenessSeconds)
        let forwarding = try call.settings.isOn("forwarding")
        let redirects = try call.settings.isOn("redirect")
        let attractsUsers = try call.settings.isOn("signed-in")
        let position = call.options.value("location")
        let location = position.flatMap { GeoLocation($0) }
        if let position, position != "none", location == nil {
            throw SettingsError.malformed(
                "--location", value: position, expected: GeoLocation.syntax)
        }
        let site = try await call.cluster().changeCacheSite(of: node) { site in
            if let url { site.url = url.description }
            if let networks { site.networks = networks }
            if let seconds { site.maxStaleness = .seconds(seconds) }
            if let forwarding { site.allowsForwarding = forwarding }
            // A node that gets a location is public, so every client can reach it.
            if site.location == nil, location != nil { site.redirectsLinks = true }
            if position != nil { site.location = location }
            if let attractsUsers { site.attractsUsers = attractsUsers }
            if let redirects { site.redirectsLinks = redirects }
        }
        Results.write(
            "node \(node): \(site.summary)",
            json: ["node": node.rawValue, "cache": Self.line(site)])
    }

    static func line(_ site: CacheSite) -> JSONLine.Object {
        let networks: [String] = site.networks.map(\.description)
        return [
            "url": site.url, "networks": networks,
            "maxStalenessSeconds": site.maxStaleness.components.seconds,
            "forwarding": site.allowsForwarding, "redirect": site.redirectsLinks,
            "location": site.location?.description, "signedIn": site.attractsUsers,
        ]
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

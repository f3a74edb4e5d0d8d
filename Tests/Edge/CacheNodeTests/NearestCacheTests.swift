import Catalog
import ClusterClient
import EdgeNode
import Formats
import HTTPSyntax
import HTTPTransport
import IORuntime
import Node
import Primitives
import Signing
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

@Suite struct NearestCacheTests {
    @Test(.ci) func `a link goes to the nearest node that is up, unless a network is assigned`()
        throws
    {
        try Globe.run { globe in
            let sydney = globe.sydney
            let auckland = try await globe.testbed.addCache()
            try await globe.set(auckland) {
                ($0.location, $0.redirectsLinks) = (GeoLocation("-36.85,174.76"), true)
            }
            for client in [Globe.melbourne, "::ffff:\(Globe.melbourne)", "2001:db8::1"] {
                try await globe.expect(sydney, from: client)
            }
            // Samoa is across the date line.
            try await globe.expect(auckland, from: Globe.samoa)
            for client in [Globe.paris, Globe.withoutCoordinates, "10.9.9.9"] {
                try await globe.expect(nil, from: client)
            }
            try await globe.expect(nil, headers: ["X-Forwarded-Proto": "https"])

            let network = try #require(IPNetwork(Globe.melbourne))
            try await globe.set(auckland) { $0.networks = [network] }
            try await globe.expect(auckland)
            try await globe.set(auckland) { $0.redirectsLinks = false }
            try await globe.expect(nil)
            auckland.machine.crash()
            try await globe.ben.wait(CacheReport.lifetime + .seconds(1))
            try await globe.expect(sydney)
            let lines = CacheRoute(for: network.address, isSecure: false, in: globe.edge)
                .explanation
            expectTrue(lines.contains("  not node \(auckland.id): it is down"), "\(lines)")
            expectTrue(lines.contains("  over HTTPS: the cluster"), "\(lines)")
        }
    }

    @Test func `a location attracts private files only if the operator says so`() throws {
        try Globe.run { globe in
            let editable = try await globe.ben.link(globe.file, ["role": "editor"]).string("path")
            for isAllowed in [false, true] {
                try await globe.set(globe.sydney) { $0.attractsUsers = isAllowed }
                let url = try await globe.ben.expect(
                    200, "POST download-urls", ["files": [["id": .text(globe.file)]]],
                    headers: ["X-Forwarded-For": Globe.melbourne]
                ).string("files.0.url")
                expectEqual(url.hasPrefix(globe.sydney.url), isAllowed)
                try await globe.expect(nil, editable)
                for link in [globe.link, editable] {
                    let page = try await globe.ben.anonymous.expect(
                        200, "GET \(link)",
                        headers: ["X-Forwarded-For": Globe.melbourne, "Accept": "text/html"])
                    expectEqual(page.text.contains(globe.sydney.url), link == globe.link)
                }
            }
        }
    }

    @Test func `a public object is redirected although the edge has it cached`() throws {
        try Globe.run { globe in
            let policy = """
                {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": "*",
                "Action": "s3:GetObject", "Resource": "arn:aws:s3:::site/*"}]}
                """
            let ada = try await APIClient(globe.testbed, "ada")
            try await ada.expect(204, "PATCH users/ben", ["may_create_buckets": true])
            try await globe.ben.expect(200, "PUT /site")
            try await globe.ben.expect(200, "PUT /site/a", body: [1])
            try await globe.ben.expect(204, "PUT /site?policy", body: Array(policy.utf8))
            try await globe.ben.wait(.seconds(6))
            for headers in [
                ["User-Agent": "curl/8.5.0"], ["User-Agent": "Boto3/1.44"],
                ["Origin": "https://example.org"], ["Sec-Fetch-Mode": "cors"],
                ["x-amz-request-payer": "requester"],
            ] {
                try await globe.expect(nil, "/site/a", headers: headers)
            }
            try await globe.expect(globe.sydney, "/site/a")
            try await globe.expect(nil, "/site/a", from: Globe.paris)
        }
    }

    @Test(.ci) func `an unusable update is reported, and the last database stays in use`() throws {
        try Globe.run { globe in
            let moved = try GeoIPFile.database([Globe.melbourne: GeoIPFile.city(48.86, 2.35)])
            var badTree = moved
            badTree[80] = 0xff
            // A record that an erased block cuts off after its first key.
            let erased: [UInt8] = [0xe1, 0x41, 0x61] + [UInt8](repeating: 0xff, count: 2 << 20)
            let updates: [([UInt8], String)] = [
                ([], "is empty"), (Array(moved.prefix(500)), "truncated"), (badTree, "search tree"),
                (try GeoIPFile.database([Globe.paris: erased]), "records"),
                (bytes(5_000), "not an .mmdb file"),
                (try GeoIPFile.database([Globe.paris: [0x38, 0xff, 0, 0, 0]]), "records"),
                (try GeoIPFile.database([Globe.paris: GeoIPFile.country]), "no coordinates"),
            ]
            for (content, reason) in updates {
                try await globe.install(content)
                expectTrue(globe.problem?.contains(reason) == true, globe.problem ?? reason)
                try await globe.expect(globe.sydney)
            }
            try await globe.install(moved)
            expectEqual(globe.problem, nil)
            try await globe.expect(nil)
        }
    }

    @Test(.ci) func `a database on a hung disk is reported, and delays no download`() throws {
        try Globe.run { globe in
            globe.disk.state = .hung
            try await globe.testbed.wait("the report") { _ in globe.problem != nil }
            expectEqual(globe.problem, "it is still loading; its disk may be hung")
            try await globe.expect(globe.sydney)
            globe.disk.state = .working
            try await globe.testbed.wait("the recovery") { _ in globe.problem == nil }
        }
    }

    @Test(arguments: ["", "1", "1,", "1,2,3", "91,0", "0,-181", "nan,0", "0,inf", "Lisbon"])
    func `invalid coordinates are rejected`(text: String) { expectEqual(GeoLocation(text), nil) }
}

/// A cluster in Berlin behind a trusted proxy, a cache node in Sydney, and a file with a link.
private struct Globe: Sendable {
    static let melbourne = "203.0.113.1"
    static let paris = "203.0.113.2"
    static let samoa = "203.0.113.3"
    static let withoutCoordinates = "203.0.113.4"
    private static let path = "/disks/1/city.mmdb"

    let ben: APIClient
    let edge: ClusterClient
    /// The disk that has only the database.
    let disk: SimulatedDisk
    let sydney: SimulatedCache
    let file: String
    let link: String

    var testbed: Testbed { self.ben.testbed }
    var problem: String? { self.edge.locator.problem(at: self.edge.environment.now) }

    static func run(_ test: @escaping @Sendable (Globe) async throws -> Void) throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 3
        settings.buckets += ["ada", "ben", "root", "site"].compactMap { BucketName($0) }
        settings.edge.geoIPDatabase = Self.path
        settings.edge.location = GeoLocation("52.52, 13.4")
        settings.edge.http.trustedProxies.networks = [try #require(IPNetwork("10.0.1.0/24"))]
        try Testbed(settings).run { testbed in
            let ben = try await APIClient(testbed, "ben").at(0)
            let sydney = try await testbed.addCache()
            let file = try await ben.expect(201, "PUT content/ben/a", body: [1]).string("id")
            let link = try await ben.link(file).string("path")
            let disk = testbed[0].addDisk(capacityBytes: 1 << 30)
            let globe = Globe(
                ben: ben, edge: try testbed.node(0).cluster, disk: disk, sydney: sydney, file: file,
                link: link)
            try await globe.set(sydney) {
                ($0.location, $0.redirectsLinks) = (GeoLocation("-33.87,151.21"), true)
            }
            expectEqual(globe.problem, "\(Self.path): no such file or directory")
            try await globe.expect(nil)
            try await globe.install(
                GeoIPFile.database([
                    Self.melbourne: GeoIPFile.city(-37.81, 144.96),
                    "2001:db8::/32": GeoIPFile.city(-37.81, 144.96),
                    Self.paris: GeoIPFile.city(48.86, 2.35),
                    Self.samoa: GeoIPFile.city(-13.83, -171.76),
                    Self.withoutCoordinates: GeoIPFile.country,
                ]))
            try await test(globe)
        }
    }

    /// Replaces the database, and waits for the edge's next check.
    func install(_ content: [UInt8]) async throws {
        try self.testbed[0].externalFiles.replace(Self.path, with: content)
        try await self.ben.wait(ClientLocator.period + .seconds(1))
    }

    /// Changes a cache node's settings, and waits until the edge has them.
    func set(
        _ cache: SimulatedCache, _ change: @escaping @Sendable (inout CacheSite) -> Void
    ) async throws {
        var site = try #require(self.edge.cacheSite(of: cache.id))
        change(&site)
        let cluster = self.testbed.cluster
        try await cluster.changeCacheSite(of: cache.id, by: cluster.makeOperator(), change)
        try await self.testbed.wait("the change") { _ in self.edge.cacheSite(of: cache.id) == site }
    }

    /// Checks which cache node, if any, serves a download that begins at the edge.
    func expect(
        _ cache: SimulatedCache?, _ target: String? = nil, from client: String = Globe.melbourne,
        headers: [String: String] = [:], sourceLocation: SourceLocation = #_sourceLocation
    ) async throws {
        var headers = headers
        headers["X-Forwarded-For"] = client
        var response = try await self.ben.anonymous.expect(
            cache == nil ? 200 : 307, "GET \(target ?? self.link)", headers: headers,
            sourceLocation: sourceLocation)
        if let cache {
            let url = response.requiredHeader("location")
            expectTrue(url.hasPrefix(cache.url), url, sourceLocation: sourceLocation)
            response = try await self.ben.anonymous.through(cache)
                .get(String(url.dropFirst(cache.url.count)))
        }
        expectTrue(response.body == [1], "for the content", sourceLocation: sourceLocation)
    }
}

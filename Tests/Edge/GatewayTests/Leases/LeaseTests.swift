import CacheNode
import Catalog
import EdgeNode
import Formats
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing
import Wire

extension APIResponse {
    var isHit: Bool { self.headers.text("cache-status")?.contains("; hit") == true }
}

extension APIClient {
    /// Returns the target of a signed URL for a file's current version.
    fileprivate func target(of id: String) async throws -> String {
        let url = try await self.expect(200, "POST download-urls", ["files": [["id": .text(id)]]])
            .string("files.0.origin_url")
        return "/" + url.split(separator: "/", maxSplits: 2)[2]
    }

    /// Requests a target three times in quick succession, and returns the last response.
    @discardableResult
    fileprivate func repeated(_ target: String) async throws -> APIResponse {
        for _ in 0..<2 {
            try await self.anonymous.request("GET \(target)")
            try await self.wait(.milliseconds(200))
        }
        return try await self.anonymous.request("GET \(target)")
    }

    /// Sends a request to an edge with a cache node's identity.
    func send(
        as cache: SimulatedCache, _ method: HTTPSyntax.Method, _ target: String,
        _ body: [UInt8] = [], headers: [String: String] = [:]
    ) async throws -> APIResponse {
        let origin = try #require(cache.process?.origin)
        let loop = cache.machine.environment.simulatedLoops[0]
        var block = HeaderBlock()
        for (name, value) in headers.sorted(by: <) { try block.add(name, value) }
        let request = try OutgoingRequest(method, target: target, host: "cache", headers: block)
        let response = await self.testbed.cluster.run(on: cache.machine) { () -> APIResponse? in
            do {
                let response = try await origin.send(
                    request, body: body.isEmpty ? .none : .bytes(body),
                    deadline: loop.now + .seconds(10), on: loop)
                let body = try await response.collect(limit: 8 << 20)
                return APIResponse(response.head, body: body)
            } catch { return nil }
        }
        return try #require(response ?? nil)
    }
}

/// The leases that an edge reuses itself, and those that it gives to cache nodes.
@Suite(.short) struct LeaseTests {
    @Test func `a hot URL gets the same response as a cold one, and its own conditions`() throws {
        try APIClient.run { _, ben in
            let (visitor, content) = (ben.anonymous, bytes(70_000))
            let id = try await ben.expect(201, "PUT content/ben/a.jpg", body: content).string("id")
            let target = try await ben.target(of: id)
            let cold = try await visitor.get(target)
            let hot = try await ben.repeated(target)
            #expect(!cold.isHit && hot.isHit && hot.body == content)
            expectEqual(hot.headers.count, cold.headers.count)
            expectEqual(hot.headers.text("access-control-allow-origin"), "*")
            let etag = hot.requiredHeader("etag")
            let unchanged = try await visitor.expect(
                304, "GET \(target)", headers: ["If-None-Match": etag])
            let range = try await visitor.expect(
                206, "GET \(target)", headers: ["Range": "bytes=1-2"])
            #expect(unchanged.isHit && range.isHit && range.body == Array(content[1...2]))
            try await visitor.expect(412, "GET \(target)", headers: ["If-Match": "\"other\""])
            let doubled = try await visitor.request(
                "GET \(target)", headers: ["Authorization": "Bearer other"])
            #expect(!doubled.isHit)
            let head = try await visitor.expect(200, "HEAD \(target)")
            #expect(head.isHit)
            expectEqual(head.headers.count, hot.headers.count)
            let reloaded = try await visitor.expect(
                200, "GET \(target)", headers: ["Cache-Control": "no-cache"])
            expectEqual(
                reloaded.headers.text("cache-status"), CacheStatus.validated(.memory).description)
        }
    }

    @Test func `a file's Cache-Control is passed on, and decides about reuse`() throws {
        try APIClient.run { _, ben in
            let cases: [(String, CacheStatus)] = [
                ("no-store", .bypass), ("private, max-age=9", .bypass),
                ("no-cache", .validated(.memory)), ("public, max-age=3", .hit(.memory)),
            ]
            for (number, (control, status)) in cases.enumerated() {
                try await ben.expect(
                    200, "PUT /ben/\(number)", body: bytes(20_000),
                    headers: ["Cache-Control": control])
                let target = try await ben.target(of: ben.id("ben/\(number)"))
                let response = try await ben.repeated(target)
                expectEqual(response.headers.text("cache-control"), control)
                expectEqual(response.headers.text("cache-status"), status.description)
            }
            let target = try await ben.target(of: ben.id("ben/3"))
            var ages: Set<String> = []
            for _ in 0..<12 {
                ages.insert(try await ben.anonymous.get(target).requiredHeader("age"))
                try await ben.wait(.milliseconds(300))
            }
            expectEqual(ages, ["0", "1", "2"])
            let direct = try await ben.get("content/ben/3")
            expectEqual(direct.headers.text("cache-control"), "private, no-cache")
        }
    }

    @Test func `a hot share link follows every change at once, and its reads are audited`() throws {
        try APIClient.run { _, ben in
            let (visitor, id) = (ben.anonymous.at(1), try await ben.create("ben/a", "one"))
            let link = try await ben.link(id)
            let path = link.string("path")
            try await ben.wait(.seconds(6))
            #expect(try await visitor.repeated(path).isHit)
            try await ben.put("ben/a", "two")
            expectEqual(try await visitor.get(path).text, "two")
            #expect(try await visitor.repeated(path).isHit)
            let page = try await visitor.expect(
                200, "GET \(path)", headers: ["Accept": "text/html"])
            #expect(page.text.hasPrefix("<!doctype html>"))
            try await ben.expect(
                200, "PATCH files/\(id)/links/\(link.string("id"))", ["password": "open sesame"])
            try await visitor.expect(401, "GET \(path)")
            try await ben.wait(.seconds(11))
            let reads = try await ben.get("audit?drive=ben").list("entries")
                .filter { $0["action"] == "read" }
            // Seven downloads, and the preview on the page.
            expectEqual(reads.map { $0.value("count") }, [8])
        }
    }

    @Test func `a session that is revoked but still cached gets no lease`() throws {
        try APIClient.run { _, ben in
            let phone = try await ben.signIn()
            let first = try await phone.target(of: ben.create("ben/a"))
            let second = try await phone.target(of: ben.create("ben/b"))
            let visitor = ben.anonymous.at(1)
            try await visitor.repeated(first)
            try await ben.wait(.seconds(6))
            try await visitor.get(first)
            try await phone.call("DELETE", "/v1/sessions/current")
            // The edge gets the invalidation, but its cache still has the session.
            try await ben.wait(.milliseconds(200))
            for _ in 0..<5 {
                try await visitor.expect(403, "GET \(second)")
                try await ben.wait(.milliseconds(200))
            }
        }
    }

    @Test(.full) func `the URL of an old version stops when the version is deleted`() throws {
        try APIClient.run { _, ben in
            let id = try await ben.create("ben/a", "one")
            let target = try await ben.target(of: id)
            try await ben.wait(.seconds(120))
            try await ben.put("ben/a", "two")
            #expect(try await ben.repeated(target).isHit)
            try await ben.call("DELETE", "/v1/files/\(id)/versions")
            expectEqual(try await ben.repeated(target).status, .notFound)
        }
    }

    @Test func `unread frames of one tenant leave memory for those of another`() throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 3
        settings.buckets += ["ada", "ben"].compactMap { BucketName($0) }
        (settings.access.chunkBytes, settings.access.intakeBudgetBytes) = (1 << 20, 64 << 20)
        try Testbed(settings).run { testbed in
            let ada = try await APIClient(testbed, "ada")
            let ben = try await APIClient(testbed, "ben")
            let cache = try await ben.testbed.addCache()
            func frames(of user: APIClient) async throws -> [UInt8] {
                let file = try await user.expect(
                    201, "PUT content/\(user.name)/a", body: bytes(1 << 20))
                let link = try await user.link(file.string("id"))
                try await user.wait(.seconds(1))
                let lease = try await user.send(
                    as: cache, .get, link.string("path"), headers: [CacheHeader.client: "192.0.2.9"]
                )
                let content = try ContentLease(decoding: lease.body)
                return FramesRequest(0..<16, at: 0, of: content.token).encoded
            }
            let (greedy, victim) = (try await frames(of: ben), try await frames(of: ada))
            let origin = try #require(cache.process?.origin)
            let loop = cache.machine.environment.simulatedLoops[0]
            let request = try OutgoingRequest(
                .post, target: CachePath.frames, host: "cache", headers: HeaderBlock())
            let served = await ben.testbed.cluster.run(on: cache.machine) { () -> [Bool] in
                var unread: [HTTPClientResponse?] = []
                for body in Array(repeating: greedy, count: 49) + [victim] {
                    unread.append(
                        try? await origin.send(
                            request, body: .bytes(body), deadline: loop.now + .seconds(1), on: loop)
                    )
                }
                let served = unread.map { $0?.head.status == .ok }
                for response in unread { _ = try? await response?.collect(limit: 2 << 20) }
                return served
            }
            expectEqual(served, Array(repeating: true, count: 48) + [false, true])
        }
    }

    @Test func `a lease opens only its own chunks, to its own node, while access lasts`() throws {
        try APIClient.run { _, ben in
            let (cache, other) = (
                try await ben.testbed.addCache(), try await ben.testbed.addCache()
            )
            let content = bytes(300_000)
            let id = try await ben.expect(201, "PUT content/ben/a", body: content).string("id")
            let link = try await ben.link(id)
            try await ben.wait(.seconds(1))
            let response = try await ben.send(
                as: cache, .get, link.string("path"),
                headers: [CacheHeader.client: "192.0.2.9", CacheHeader.credential: "shareLink"])
            let lease = try ContentLease(decoding: response.body)
            guard case .chunks(let run, frames: nil) = lease.content, lease.reuse != nil else {
                throw Testbed.Timeout(reason: "not a reusable lease without frames")
            }
            func frames(
                _ range: Range<Int>, at position: UInt64 = 0, as node: SimulatedCache? = nil
            ) async throws -> APIResponse {
                let request = FramesRequest(range, at: position, of: lease.token)
                return try await ben.send(
                    as: node ?? cache, .post, CachePath.frames, request.encoded)
            }
            let sealed = try SealedFrames(decoding: try await frames(1..<2).body)
            _ = try #require(run.request(1..<2, at: 0)).verify(sealed)
            for (range, position) in [
                (0..<0, UInt64(0)), (4..<6, 0), (0..<1, 300_000), (0..<1, .max),
            ] {
                expectEqual(try await frames(range, at: position).status, .badRequest, "\(range)")
            }
            expectEqual(try await frames(0..<1, as: other).status.rawValue, 410)
            try await ben.call("DELETE", "/v1/files/\(id)/links/\(link.string("id"))")
            try await ben.wait(.seconds(1))
            expectEqual(try await frames(0..<1).status, .forbidden)
            try await ben.wait(.seconds(11))
            let entries = try await ben.get("audit?drive=ben").rows("entries", "action", "address")
            #expect(entries.contains("read 192.0.2.9 via \(cache.machine.host)"), "\(entries)")
        }
    }

    @Test func `a cache node may reuse a lease only if it has named the request's credential`()
        throws
    {
        try APIClient.run(hasAllSlots: true) { ada, ben in
            let cache = try await ben.testbed.addCache()
            let id = try await ben.expect(201, "PUT content/ben/a", body: bytes(10)).string("id")
            try await ada.expect(204, "PATCH users/ben", ["may_create_buckets": true])
            try await ben.expect(200, "PUT /site")
            try await ben.expect(
                200, "PUT /site/a", text: "a", headers: ["x-amz-acl": "public-read"])
            let (url, link) = (try await ben.target(of: id), try await ben.link(id).string("path"))
            try await ben.wait(.seconds(2))
            // The header and its values are spelled out, as the previous release's nodes send them.
            let targets = [("signedURL", url), ("shareLink", link), ("anonymous", "/site/a")]
            for (credential, target) in targets {
                func isReusable(naming named: String?) async throws -> Bool {
                    let headers = named.map { ["Holdfast-Credential": $0] } ?? [:]
                    let response = try await ben.send(as: cache, .get, target, headers: headers)
                    return try ContentLease(decoding: response.body).reuse != nil
                }
                try await ben.eventually { try await isReusable(naming: credential) }
                for named in [nil, "cloudFrontURL"] {
                    expectEqual(try await isReusable(naming: named), false, credential)
                }
            }
        }
    }

    @Test func `invented reads don't crowd other entries out of the audit log`() throws {
        try APIClient.run { _, ben in
            let cache = try await ben.testbed.addCache()
            let id = try await ben.expect(201, "PUT content/ben/a", body: bytes(10)).string("id")
            let target = try await ben.target(of: id)
            try await ben.wait(.seconds(1))
            let response = try await ben.send(
                as: cache, .get, target, headers: [CacheHeader.credential: "signedURL"])
            let lease = try ContentLease(decoding: response.body)
            let hits = (0..<3_000).map {
                FeedRequest.Hit(
                    lease: lease.token, address: "192.0.\($0 >> 8).\($0 & 255)", count: 1)
            }
            // With the lease's own read, the first part uses up the entries that name a client.
            for part in [hits[..<999], hits[999...]] {
                let flood = FeedRequest(position: FeedPosition(), hits: Array(part))
                _ = try await ben.send(as: cache, .post, CachePath.feed, flood.encoded)
                try await ben.wait(.milliseconds(100))
            }
            try await ben.get("content/ben/a")
            try await ben.wait(.seconds(11))
            let entries = try await ben.get("audit?drive=ben").rows("entries", "action", "address")
            // The newest is ben's own, and the one before it stands for 2,000 addresses.
            expectEqual(entries.first?.contains("via"), false, "\(entries.prefix(3))")
            expectEqual(entries.dropFirst().first, "read via \(cache.machine.host)")
        }
    }

    @Test func `only a forwarding cache node may use a session or upload through a link`() throws {
        try APIClient.run { _, ben in
            let cache = try await ben.testbed.addCache()
            let trusted = try await ben.testbed.addCache(allowsForwarding: true)
            try await ben.put("ben/a", "secret")
            let inbox = try await ben.link("ben:\(ItemNumber.root)", ["role": "uploader"])
            let session = ["Authorization": "Bearer \(ben.token)"]
            for target in ["/v1/content/ben/a", "/ben/a", "/dav/ben/a", "/ui/", "/ui/index.html"] {
                let response = try await ben.send(as: cache, .get, target, headers: session)
                expectEqual(response.status, .forbidden, target)
            }
            let upload = try await ben.send(
                as: cache, .post, inbox.string("path"), Form.file("b", "x"),
                headers: [
                    "Content-Type": String(Form.contentType.dropFirst("Content-Type: ".count))
                ])
            expectEqual(upload.status, .forbidden)
            expectEqual(try await ben.send(as: cache, .get, "/ui/link.css").status, .ok)
            let forwarded = try await ben.send(
                as: trusted, .get, "/v1/content/ben/a", headers: session)
            try expectNil(ContentLease(decoding: forwarded.body).reuse)
        }
    }

    @Test func `a cache node can't escape its rate limit by stating other clients`() throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 3
        settings.buckets += [try #require(BucketName("ben"))]
        settings.edge.clientRequests = 5
        try Testbed(settings).run { testbed in
            let (ben, cache) = (try await APIClient(testbed, "ben"), try await testbed.addCache())
            var statuses: Set<Status> = []
            for number in 1...100 {
                let response = try await ben.send(
                    as: cache, .get, "/s/none", headers: [CacheHeader.client: "192.0.2.\(number)"])
                statuses.insert(response.status)
            }
            expectEqual(statuses, [.notFound, .tooManyRequests])
        }
    }
}

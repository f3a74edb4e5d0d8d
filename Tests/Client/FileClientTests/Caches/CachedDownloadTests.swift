import APIDocuments
import FileClient
import HTTPSyntax
import HTTPTransport
import IORuntime
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Synchronization
import TestSupport
import Testing

/// How the client library downloads when its network has a cache node.
@Suite(.short) struct CachedDownloadTests {
    /// Two slices that don't compress.
    private static let large = bytes([UInt8].blockBytes + 300_000)
    private static let small = bytes(40_000, 2)
    private static let tiny = bytes(100, 3)

    private static func run(
        networks: [String] = ["10.0.1.0/24"],
        _ test: @escaping @Sendable (Office) async throws -> Void
    ) throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            for (name, content) in [
                ("large", Self.large), ("small", Self.small), ("tiny", Self.tiny),
            ] {
                try await ben.expect(201, "PUT /v1/content/ben/\(name)", body: content)
            }
            let cache = try await ben.testbed.addCache(networks: networks)
            try await ben.withFolder("ben") {
                try await test(Office(user: ben, root: $0, cache: cache))
            }
        }
    }

    @Test func `a second download of a file comes from the cache node's memory`() throws {
        try Self.run { office in
            // A simulated node caches only 2 MiB.
            let content = bytes(600_000, 4)
            try await office.user.expect(201, "PUT /v1/content/ben/a", body: content)
            expectTrue(try await office.get("a", into: "/a") == content)
            let first = try office.status
            #expect(first.missBytes >= content.count)
            expectTrue(try await office.get("a", into: "/b") == content)
            try expectEqual(office.status.missBytes, first.missBytes)
            #expect(try office.status.memory.hitBytes - first.memory.hitBytes >= content.count)
        }
    }

    @Test func `a batch takes only its larger files from the cache node`() throws {
        try Self.run { office in
            for _ in 0..<2 {
                expectTrue(try await office.fetch("tiny", "small") == [Self.tiny, Self.small])
            }
            #expect(try office.status.memory.hitBytes >= Self.small.count)
        }
    }

    @Test func `an edit is still downloaded as a patch`() throws {
        try Self.run { office in
            _ = try await office.get("large", into: "/a")
            let edited = [7] + Self.large
            try await office.user.expect(200, "PUT /v1/content/ben/large", body: edited)
            let before = office.root.client.traffic.receivedBytes
            expectTrue(try await office.get("large", into: "/a") == edited)
            #expect(office.root.client.traffic.receivedBytes - before < 50_000)
        }
    }

    @Test func `a client in another network doesn't use the cache node`() throws {
        try Self.run(networks: ["10.0.2.0/24"]) { office in
            let impostor = try await office.replaceCache(with: .garbage)
            expectTrue(try await office.get("large", into: "/a") == Self.large)
            expectTrue(try await office.fetch("small") == [Self.small])
            expectEqual(impostor.requests.withLock { $0 }, [])
        }
    }

    @Test(.ci, arguments: Impostor.Fault.allCases)
    fileprivate func `a faulty cache node changes no file, sees no token, and is then avoided`(
        fault: Impostor.Fault
    ) throws {
        try Self.run { office in
            let impostor = try await office.replaceCache(with: fault)
            expectTrue(try await office.get("large", into: "/a") == Self.large)
            let requests = impostor.requests.withLock { $0 }
            #expect(!requests.isEmpty)
            #expect(!requests.contains { $0.contains(office.user.token) })
            expectTrue(try await office.get("large", into: "/b") == Self.large)
            expectEqual(impostor.requests.withLock { $0 }, requests)
        }
    }

    @Test func `a small file that a cache node has altered comes from an edge`() throws {
        try Self.run { office in
            let impostor = try await office.replaceCache(with: .garbage)
            expectTrue(try await office.fetch("small", "tiny") == [Self.small, Self.tiny])
            expectEqual(impostor.requests.withLock { $0.count }, 1)
        }
    }

    @Test func `warming fills the disk tier and sends the client no content`() throws {
        try Self.run { office in
            let (client, progress) = (office.root.client, TransferProgress())
            let warming = try #require(CacheWarming(client, node: nil))
            try await warming.run(office.path(""), progress: progress) { Issue.record("\($0)") }
            expectEqual(progress.counts.filesDone, 3)
            #expect(client.traffic.receivedBytes < 20_000)
            #expect(try office.status.disk.usedBytes >= Self.large.count + Self.small.count)
        }
    }
}

/// A user's machine next to a cache node.
private struct Office {
    let user: APIClient
    let root: RemoteFolder
    let cache: SimulatedCache

    var status: SliceCacheStatus {
        get throws { try #require(self.cache.process).slices.status }
    }

    func path(_ name: String) -> RemotePath {
        var path = RemotePath(bucket: "ben", key: name)
        path.home = .ownDrive
        return path
    }

    /// Downloads a file as `holdfast get` does, checks the progress, and returns the content.
    func get(_ name: String, into directory: String) async throws -> [UInt8] {
        let progress = TransferProgress()
        try await self.root.client.get(self.path(name), into: directory, progress: progress) {
            Issue.record("\($0)")
        }
        let environment = self.user.testbed.cluster.clientMachine.environment
        let content = try await environment.blocking(.disk) { () throws(FileError) in
            try environment.files.contents(of: "\(directory)/\(name)", limit: 64 << 20)
        }
        #expect(progress.counts.bytesDone + progress.counts.bytesKept == content.count)
        return content
    }

    /// Downloads small files as the sync agent does.
    func fetch(_ names: String...) async throws -> [[UInt8]] {
        var files: [RemoteFolder.SmallFile] = []
        for name in names {
            let file = try #require(try await self.root.client.drives?.find("ben/\(name)"))
            let number = try #require(UInt64(file.id.dropFirst("ben:".count), radix: 36))
            files.append((number, try #require(file.version), file.sizeBytes))
        }
        return try await self.root.fetch(files).map { try $0.get() }
    }

    /// Replaces the node's process, while the edge still takes it for healthy.
    func replaceCache(with fault: Impostor.Fault) async throws -> Impostor {
        let machine = self.cache.machine
        machine.crash()
        let environment = machine.restart()
        let impostor = Impostor(fault, loop: environment.loops[0])
        let address = try #require(EdgeAddress(self.cache.url)).address
        environment.loops[0].spawn {
            do {
                _ = try await HTTPServer(environment, responder: impostor).start(on: address)
            } catch {
                Issue.record(error)
            }
        }
        try await self.user.testbed.cluster.clientMachine.environment.loops[0].sleep(
            for: .milliseconds(10))
        return impostor
    }
}

/// A cache node that is broken or malicious.
private final class Impostor: HTTPResponder {
    enum Fault: CaseIterable {
        /// Sends more than was asked for, and all of it wrong.
        case garbage
        case truncation
        case unavailable
        /// Sends 100 bytes a second.
        case trickle
        case silence
    }

    /// The target and the header values of each request.
    let requests = Mutex<[String]>([])
    private let fault: Fault
    private let loop: any EventLoop

    init(_ fault: Fault, loop: any EventLoop) {
        self.fault = fault
        self.loop = loop
    }

    func respond(to request: HTTPRequest, _ exchange: HTTPExchange) async {
        let headers = request.head.headers
        let text = request.head.target + (0..<headers.count).flatMap { headers.value(at: $0) }
        self.requests.withLock { $0.append(String(decoding: text, as: UTF8.self)) }
        let response = OutgoingResponse(headers.contains("range") ? .partialContent : .ok)
        do {
            switch self.fault {
            case .garbage:
                try await exchange.respond(response, body: [UInt8](repeating: 1, count: 5 << 20))
            case .truncation: try await exchange.respond(response, body: [1])
            case .unavailable: try await exchange.respond(OutgoingResponse(.unavailable))
            case .silence: try await self.loop.sleep(for: .seconds(3_600))
            case .trickle:
                try exchange.start(response, length: 5 << 20)
                for _ in 0..<3_600 {
                    try await exchange.write([UInt8](repeating: 1, count: 100))
                    try await exchange.flush()
                    try await self.loop.sleep(for: .seconds(1))
                }
            }
        } catch {
            // The client has disconnected.
        }
    }
}

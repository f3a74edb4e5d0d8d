import Cryptography
import FileClient
import HTTPSyntax
import IORuntime
import Primitives
import SimulatedRuntime
import Synchronization
import TestSupport
import Testing

/// A resumed transfer with a bucket gives the right bytes, whatever happened since the first run.
@Suite(.short) struct BucketResumeTests {
    private static let partBytes = 600_000
    /// Three parts, the last of them short.
    private static let content = noise(2 * partBytes + 12_345)
    private static let object = RemotePath(bucket: "box", key: "large")
    private static let idFile = "/state/uploads/" + digits(of: "box/large").prefix(32)
    private static let partialFile = "/out/.holdfast-\(digits(of: "large").prefix(16)).part"

    private static func digits(of name: String) -> String {
        Hex.encode(SHA256.hash(Array(name.utf8)))
    }

    private static func configure(_ options: inout FileClientOptions) {
        (options.partBytes, options.stateDirectory) = (UInt64(Self.partBytes), "/state")
        options.jobs = 1
    }

    // MARK: - Uploads

    /// Interrupts the upload of `/f` after one part, and then runs `work`.
    private static func afterInterruptedPut(
        _ work: @escaping @Sendable (EdgeWorld, FileClient, any Environment) async throws -> Void
    ) {
        let world = EdgeWorld()
        world.store.set("box", "other", [])
        world.store.state.withLock { $0.partLimit = 1 }
        world.run(configure: Self.configure) { client, environment in
            try await environment.write("/f", Self.content)
            await #expect(throws: FileClientError.self) {
                try await client.put("/f", as: Self.object)
            }
            #expect(try await !environment.isMissing(Self.idFile))
            world.store.state.withLock { $0.partLimit = nil }
            try await work(world, client, environment)
            #expect(try await environment.names("/state/uploads") == [])
        }
    }

    /// Uploads `/f`, and returns the bytes that were kept.
    private static func put(_ client: FileClient, keepsTime: Bool = false) async throws -> Int {
        let progress = TransferProgress()
        try await client.put("/f", as: Self.object, keepsTime: keepsTime, progress: progress)
        return Int(progress.counts.bytesKept)
    }

    @Test func `a change that preserves the file's size and time is uploaded`() {
        Self.afterInterruptedPut { world, client, environment in
            let (files, changed) = (environment.files, [0xff] + Self.content.dropLast())
            let before = try await environment.blocking(.disk) { try files.status("/f") }
            let time = try #require(before?.modified)
            try await environment.write("/f", changed)
            try await environment.blocking(.disk) { try files.setModified("/f", to: time) }
            expectEqual(try await Self.put(client), 0)
            expectTrue(world.store.content("box", "large") == changed)
            expectEqual(world.store.state.withLock { $0.uploadCount }, 1)
        }
    }

    @Test func `a file that changes while its upload is resumed is not stored`() {
        Self.afterInterruptedPut { world, client, environment in
            let count = world.store.requests.count
            async let kept = Self.put(client)
            // The parts have been listed, and the second is on its way.
            while world.store.requests.count < count + 2 {
                try await environment.loops[0].sleep(for: .milliseconds(1))
            }
            try await environment.write("/f", noise(Self.content.count, seed: 8))
            do {
                _ = try await kept
                Issue.record("two versions were mixed")
            } catch { expectEqual(error as? FileClientError, .changedWhileSent(path: "/f")) }
            expectEqual(world.store.keys("box"), ["other"])
            expectTrue(world.store.state.withLock { $0.uploads.isEmpty })
        }
    }

    @Test func `an upload starts over if it needs other headers`() {
        Self.afterInterruptedPut { world, client, _ in
            expectEqual(try await Self.put(client, keepsTime: true), 0)
            expectTrue(world.store.state.withLock { $0.uploads.isEmpty && $0.uploadCount == 2 })
        }
    }

    @Test func `an upload starts over if the cluster has deleted it`() {
        Self.afterInterruptedPut { world, client, _ in
            world.store.state.withLock { $0.uploads = [:] }
            expectEqual(try await Self.put(client), 0)
            expectTrue(world.store.content("box", "large") == Self.content)
        }
    }

    @Test func `another client's upload of the same key is neither completed nor aborted`() {
        Self.afterInterruptedPut { world, client, _ in
            let parts = [1: Array(Self.content.prefix(Self.partBytes)), 2: [7]]
            world.store.state.withLock {
                $0.uploads["theirs"] = FakeUpload(name: "box/large", partBytes: "", parts: parts)
            }
            // The first put resumes its own upload, and the second has none.
            expectEqual(
                [try await Self.put(client), try await Self.put(client)], [Self.partBytes, 0])
            expectTrue(world.store.content("box", "large") == Self.content)
            expectTrue(world.store.state.withLock { $0.uploads["theirs"]?.parts } == parts)
        }
    }

    @Test func `of two simultaneous puts only one resumes, and both succeed`() {
        Self.afterInterruptedPut { world, client, _ in
            async let (first, second) = (Self.put(client), Self.put(client))
            let kept = try await [first, second]
            expectEqual(kept.sorted(), [0, Self.partBytes])
            expectTrue(world.store.content("box", "large") == Self.content)
            expectTrue(world.store.state.withLock { $0.uploads.isEmpty })
        }
    }

    /// The first is in the binary format of release 0.3.0.
    @Test(arguments: [
        "0103000000626f78050000006c617267650100000031" + "b97f12000000000003000000000000000000"
            + "500000000000a1b2c3d4",
        "", "0a0a", "31", "310a31", "ff000a00ff0a",
    ])
    func `an unreadable file in place of the upload's ID is replaced`(hex: String) throws {
        let bytes = try #require(Hex.decode(hex))
        Self.afterInterruptedPut { world, client, environment in
            try await environment.write(Self.idFile, bytes)
            expectEqual(try await Self.put(client), 0)
            expectTrue(world.store.content("box", "large") == Self.content)
        }
    }

    // MARK: - Downloads

    /// Interrupts a download after two parts, and then runs `work`. The object has no checksum, so
    /// nothing at the end would notice a wrong part.
    private static func afterInterruptedGet(
        _ work: @escaping @Sendable (EdgeWorld, FileClient, any Environment) async throws -> Void
    ) {
        let world = EdgeWorld(troubles: [[.none, .none, .status(.forbidden, retryAfter: nil)]])
        world.store.set("box", "large", Self.content)
        world.store.state.withLock { $0.partsOf["box/large"] = ("0", nil) }
        world.run(configure: Self.configure) { client, environment in
            let progress = TransferProgress()
            try await client.get(Self.object, into: "/out", progress: progress) { _ in }
            expectEqual(Int(progress.counts.bytesResumable), 2 * Self.partBytes)
            try await work(world, client, environment)
        }
    }

    /// Downloads the object, compares it, and returns the bytes that were kept.
    private static func get(
        _ expected: [UInt8], _ client: FileClient, _ environment: any Environment
    ) async throws -> Int {
        let progress = TransferProgress()
        try await client.get(Self.object, into: "/out", progress: progress) {
            Issue.record("\($0)")
        }
        expectTrue(try await environment.read("/out/large") == expected)
        expectEqual(try await environment.names("/out"), ["large"])
        expectEqual(Int(progress.counts.bytesDone + progress.counts.bytesKept), expected.count)
        return Int(progress.counts.bytesKept)
    }

    @Test(arguments: [-20_000, -32, 0, 32, 20_000])
    func `no part is kept of an object that was replaced`(growthBytes: Int) {
        Self.afterInterruptedGet { world, client, environment in
            let new = noise(Self.content.count + growthBytes, seed: 8)
            world.store.set("box", "large", new)
            expectEqual(try await Self.get(new, client, environment), 0)
        }
    }

    @Test func `an object that is replaced while its download is resumed leaves nothing`() {
        Self.afterInterruptedGet { world, client, environment in
            let (count, reports) = (world.store.requests.count, Reports())
            async let get: Void = client.get(
                Self.object, into: "/out", progress: TransferProgress(), report: reports.sink)
            while !world.store.requests[count...].contains("0 GET /box/large") {
                try await environment.loops[0].sleep(for: .milliseconds(1))
            }
            world.store.set("box", "large", noise(Self.content.count, seed: 8))
            try await get
            expectEqual(reports.events, [.failed(.changedWhileRead(Self.object))])
            expectEqual(try await environment.names("/out"), [])
        }
    }

    /// The offsets are in the first part, the second, and the first part's seal.
    @Test(arguments: [0, partBytes + 7, content.count + 3])
    func `only the damaged part of a partial file is fetched again`(offset: Int) {
        Self.afterInterruptedGet { _, client, environment in
            var bytes = try await environment.read(Self.partialFile)
            bytes[offset] ^= 1
            try await environment.write(Self.partialFile, bytes)
            expectEqual(try await Self.get(Self.content, client, environment), Self.partBytes)
        }
    }

    @Test func `parts that a power failure has lost are fetched again`() {
        Self.afterInterruptedGet { _, client, environment in
            // The seals reached the disk, and the bytes before them didn't.
            let seals = try await environment.read(Self.partialFile)[Self.content.count...]
            let holes = [UInt8](repeating: 0, count: Self.content.count)
            try await environment.write(Self.partialFile, holes + seals)
            expectEqual(try await Self.get(Self.content, client, environment), 0)
        }
    }

    /// Release 0.3.0 ended a partial file with 53 bytes, and a flag for each complete part.
    @Test(arguments: [[], noise(53) + [1, 1, 1], noise(500)])
    func `a partial file without seals starts over`(end: [UInt8]) {
        Self.afterInterruptedGet { _, client, environment in
            try await environment.write(Self.partialFile, noise(Self.content.count, seed: 8) + end)
            expectEqual(try await Self.get(Self.content, client, environment), 0)
        }
    }
}

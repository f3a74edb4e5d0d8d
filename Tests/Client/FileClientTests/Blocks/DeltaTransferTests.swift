import FileClient
import Formats
import IORuntime
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Synchronization
import TestSupport
import Testing

/// What the client's transfers of large files put on the wire.
@Suite(.short) struct DeltaTransferTests {
    private static let block = [UInt8].blockBytes
    /// Two blocks that don't compress.
    private static let content = bytes(Self.block + 300_000)

    private static func run(
        _ test: @escaping @Sendable (Device) async throws -> Void,
        before: @escaping @Sendable (_ ben: APIClient) async throws -> Void = { _ in }
    ) throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            try await before(ben)
            let environment = ben.testbed.cluster.clientMachine.environment
            try await ben.withFolder("ben") {
                try await test(Device(root: $0, environment: environment))
            }
        }
    }

    private static func runWithAPI(
        _ test: @escaping @Sendable (Device, APIClient, APIClient) async throws -> Void
    ) throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            let environment = ben.testbed.cluster.clientMachine.environment
            try await ben.withFolder("ben") {
                try await test(Device(root: $0, environment: environment), ada, ben)
            }
        }
    }

    @Test func `put and get move little of an edited file, and none of a known one`() throws {
        try Self.run { device in
            try await device.write("/out/a", Self.content)
            try await device.put(Self.content, as: "a")
            var edited = Self.content
            edited.replaceSubrange(1_000_000..<1_004_096, with: bytes(4_096, 2))
            for (content, limit) in [(edited, 40_000), ([7] + edited, 50_000)] {
                #expect(try await device.cost { try await device.put(content, as: "a") } < limit)
                #expect(try await device.cost { try await device.get("a", is: content) } < limit)
            }
            #expect(try await device.cost { try await device.put([7] + edited, as: "b") } < 3_000)
        }
    }

    @Test(.long, arguments: ["S3", "multipart", "WebDAV"])
    func `a version from another API is a base in both directions`(api: String) throws {
        let old = Self.content + bytes(Self.block, 3)
        let new = Array(old[..<5_000_000] + [7] + old[5_000_000...])
        try Self.run { device in
            try await device.write("/out/a", new)
            #expect(try await device.cost { try await device.get("a", is: old) } < 50_000)
            #expect(try await device.cost { try await device.put(new, as: "a") } < 50_000)
            try await device.get("a", is: new)
        } before: { ben in
            switch api {
            case "S3": try await ben.expect(200, "PUT /ben/a", body: old)
            case "multipart": try await ben.putMultipart("ben/a", old.parts(of: 5 << 20))
            default: try await DAVClient(ben, root: "/dav/ben/").expect(201, "PUT a", body: old)
            }
        }
    }

    @Test func `an interrupted upload sends only the missing part`() throws {
        try Self.run { device in
            let file = try await device.write("/a", Self.content)
            let first = TransferProgress()
            await #expect(throws: FileClientError.self) {
                try await device.upload(
                    FailingFile(file, from: UInt64(Self.block)), Self.content, progress: first)
            }
            #expect(first.counts.bytesResumable == Self.block && first.counts.bytesDone == 0)
            let second = TransferProgress()
            let cost = try await device.cost {
                _ = try await device.upload(file, Self.content, progress: second)
            }
            #expect(cost < 305_000)
            #expect(second.counts.bytesKept == Self.block && second.counts.bytesDone == 300_000)
            expectEqual(second.counts.bytesResumable, 0)
        }
    }

    @Test(arguments: ["name", "folder", "folder's path"])
    func `an interrupted upload resumes at another destination`(changed: String) throws {
        try Self.runWithAPI { device, _, ben in
            var ids: [String] = []
            for path in ["ben/in", "ben/out"] {
                let folder = try await ben.expect(201, "POST folders", ["path": .text(path)])
                ids.append(folder.string("id"))
            }
            let numbers = try ids.map { try #require(UInt64($0.dropFirst(4), radix: 36)) }
            var place = RemotePlace(parent: numbers[0], name: "a")
            let file = try await device.interruptUpload(of: Self.content, to: .new(place))
            switch changed {
            case "name": place.name = "b"
            case "folder": place.parent = numbers[1]
            default: try await ben.expect(200, "PATCH files/\(ids[0])", ["path": "ben/out/in"])
            }
            let cost = try await device.cost {
                _ = try await device.upload(file, Self.content, to: .new(place))
            }
            #expect(cost < 305_000)
            let path = ["name": "in/b", "folder": "out/a"][changed] ?? "out/in/a"
            expectTrue(try await ben.get("content/ben/\(path)").body == Self.content)
            let root = try await ben.id("ben")
            try await ben.get("files/\(root)").has(["files": .integer(1)])
            expectEqual(try await ben.get("uploads").rows("uploads", "name"), [])
        }
    }

    @Test func `an interrupted upload gives way if the quota can't hold the file twice`() throws {
        try Self.runWithAPI { device, ada, ben in
            let quota: JSONValue = ["quota_bytes": .integer(Self.content.count + 100_000)]
            try await ada.expect(204, "PATCH drives/ben", quota)
            let file = try await device.interruptUpload(of: Self.content, to: Device.newFile)
            _ = try await device.upload(file, Self.content, to: Device.otherFile)
            expectEqual(try await ben.names(in: ben.id("ben")), ["b"])
        }
    }

    @Test func `two uploads of equal content at the same time store two files`() throws {
        try Self.runWithAPI { device, _, ben in
            let file = try await device.write("/a", Self.content)
            // The second runs from start to end while the first is about to complete.
            let checks = Mutex(0)
            let gate = UploadGate(path: "/a") { _ in
                let count = checks.withLock { count in
                    count += 1
                    return count
                }
                guard count == 2 else { return .present }
                do {
                    _ = try await device.upload(file, Self.content, to: Device.otherFile)
                } catch { Issue.record(error) }
                return .present
            }
            let first = try await device.root.upload(
                file, BlockHashes(bytes: Self.content), FileAttributes(modifiedNanoseconds: 9),
                to: Device.newFile, gate: gate)
            #expect(first.place.name == "a" && first.file?.attributes.modifiedNanoseconds == 9)
            for name in ["a", "b"] {
                expectTrue(try await ben.get("content/ben/\(name)").body == Self.content)
            }
        }
    }

    @Test func `a download keeps the correct blocks of an earlier attempt`() throws {
        try Self.run { device in
            let (number, version) = try await device.upload(Self.content)
            let partial = try await device.write("/b", Self.content[..<Self.block] + bytes(400_000))
            let cost = try await device.cost {
                let hashes = try await device.root.download(
                    number, version: version, into: partial, base: nil)
                expectEqual(hashes, BlockHashes(bytes: Self.content))
            }
            #expect(cost < 305_000)
            expectTrue(try await device.read("/b") == Self.content)
        }
    }

    @Test func `a base that changes during a download is not trusted`() throws {
        try Self.run { device in
            let content = Array(Self.content[..<100_000])
            let (number, version) = try await device.upload(content)
            let base = try await device.write("/base", content)
            let progress = TransferProgress()
            _ = try await device.root.download(
                number, version: version, into: try await device.write("/b", []),
                base: FailingFile(base, zeroAfterReads: 1), progress: progress)
            expectTrue(try await device.read("/b") == content)
            #expect(progress.counts.bytesDone == 100_000 && progress.counts.bytesKept == 0)
        }
    }

    @Test func `an upload stores only the hashed content, and only if its condition holds`() throws
    {
        try Self.run { device in
            let (old, new) = (bytes(50_000), [7] + bytes(50_000))
            let (number, version) = try await device.upload(old)
            let next = Destination.version(of: number, replacing: version)
            let other = try await device.write("/other", [8] + old)
            await #expect(throws: FileClientError.changedWhileSent(path: device.root.id(number))) {
                try await device.upload(other, new, to: next)
            }
            let (_, empty) = try await device.upload([], to: next)
            let hashes = try await device.root.hashes(of: number, version: empty)
            expectEqual(hashes, BlockHashes(bytes: []))
            for destination in [next, Device.newFile] {
                let error = await #expect(throws: FileClientError.self) {
                    try await device.upload(new, to: destination)
                }
                let status: UInt16? =
                    if case .refused(let refusal, _)? = error { refusal.status } else { nil }
                expectEqual(status, 412)
            }
        }
    }
}

/// The client's machine.
private struct Device {
    static let newFile = Destination.new(RemotePlace(parent: 1, name: "a"))
    static let otherFile = Destination.new(RemotePlace(parent: 1, name: "b"))

    let root: RemoteFolder
    let environment: any Environment

    /// Returns the bytes of all bodies that `work` sends and receives.
    func cost(_ work: () async throws -> Void) async throws -> Int {
        let before = self.root.client.traffic
        try await work()
        let after = self.root.client.traffic
        return Int(after.sentBytes + after.receivedBytes - before.sentBytes - before.receivedBytes)
    }

    @discardableResult
    func write(_ path: String, _ content: [UInt8]) async throws -> any File {
        let files = self.environment.files
        return try await self.environment.blocking(.disk) { () throws(FileError) in
            try files.makeDirectory("/out")
            let file = try files.open(path, .openOrCreate)
            try file.truncate(to: 0)
            try file.write(content, at: 0)
            return file
        }
    }

    func read(_ path: String) async throws -> [UInt8] {
        let files = self.environment.files
        return try await self.environment.blocking(.disk) { () throws(FileError) in
            try files.contents(of: path, limit: 64 << 20)
        }
    }

    private func path(_ name: String) -> RemotePath {
        var path = RemotePath(bucket: "ben", key: name)
        path.home = .ownDrive
        return path
    }

    func put(_ content: [UInt8], as name: String) async throws {
        try await self.write("/in", content)
        try await self.root.client.put("/in", as: self.path(name))
    }

    /// Downloads a file into `/out`, and checks its content and the progress.
    func get(_ name: String, is content: [UInt8]) async throws {
        let progress = TransferProgress()
        try await self.root.client.get(self.path(name), into: "/out", progress: progress) {
            Issue.record("\($0)")
        }
        expectTrue(try await self.read("/out/\(name)") == content)
        #expect(progress.counts.bytesDone + progress.counts.bytesKept == content.count)
    }

    func upload(
        _ content: [UInt8], to destination: Destination = Self.newFile
    ) async throws -> (number: UInt64, version: String) {
        try await self.upload(try await self.write("/in", content), content, to: destination)
    }

    /// Sends only the first block of a file, and returns the file.
    func interruptUpload(of content: [UInt8], to destination: Destination) async throws -> any File
    {
        let file = try await self.write("/a", content)
        let failing = FailingFile(file, from: UInt64([UInt8].blockBytes))
        await #expect(throws: FileClientError.self) {
            try await self.upload(failing, content, to: destination)
        }
        return file
    }

    /// Uploads a file with the hashes of `content`.
    func upload(
        _ file: any File, _ content: [UInt8], to destination: Destination = Self.newFile,
        progress: TransferProgress = TransferProgress()
    ) async throws -> (number: UInt64, version: String) {
        let item = try await self.root.upload(
            file, BlockHashes(bytes: content), FileAttributes(modifiedNanoseconds: 5),
            to: destination, progress: progress)
        expectEqual(item.file?.attributes, FileAttributes(modifiedNanoseconds: 5))
        return (item.number, try #require(item.file?.version))
    }
}

/// A file that is only read, and that fails from an offset on or changes after some reads.
private final class FailingFile: File {
    private let file: any File
    private let failingOffset: UInt64
    private let readsLeft: Mutex<Int>

    init(_ file: any File, from failingOffset: UInt64 = .max, zeroAfterReads: Int = .max) {
        self.file = file
        self.failingOffset = failingOffset
        self.readsLeft = Mutex(zeroAfterReads)
    }

    func read(into buffer: UnsafeMutableRawBufferPointer, at offset: UInt64) throws(FileError)
        -> Int
    {
        guard offset < self.failingOffset else { throw .system(call: "read", path: "", errno: 5) }
        let count = try self.file.read(into: buffer, at: offset)
        self.readsLeft.withLock { left in
            if left <= 0 { buffer.initializeMemory(as: UInt8.self, repeating: 0) }
            left -= 1
        }
        return count
    }

    func sizeBytes() throws(FileError) -> UInt64 { try self.file.sizeBytes() }
    func write(_ buffers: [UnsafeRawBufferPointer], at offset: UInt64) {}
    func sync() {}
    func truncate(to sizeBytes: UInt64) {}
    func preallocate(_ range: Range<UInt64>) {}
    func punchHole(_ range: Range<UInt64>) {}
    func tryLock() -> Bool { true }
    func close() {}
}

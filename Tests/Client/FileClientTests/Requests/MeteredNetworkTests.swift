import FileClient
import IORuntime
import Primitives
import SimulatedRuntime
import Synchronization
import Telemetry
import Testing

/// How a client measures, limits and counts its traffic.
@Suite struct MeteredNetworkTests {
    private static let bucket = RemotePath(bucket: "box")

    /// Uploads and downloads eight files, and returns how many seconds each direction took.
    private static func transfer(
        fileBytes: Int, _ client: FileClient, _ environment: any Environment
    ) async throws -> [Double] {
        for name in 0..<8 { try await environment.write("/in/\(name)", noise(fileBytes)) }
        let start = environment.now
        try await client.put(["/in"], to: Self.bucket, progress: TransferProgress()) {
            Issue.record("\($0)")
        }
        let middle = environment.now
        try await client.get(Self.bucket, into: "/out", progress: TransferProgress()) {
            Issue.record("\($0)")
        }
        #expect(try await environment.read("/out/7") == noise(fileBytes))
        return [(middle - start) / .seconds(1), (environment.now - middle) / .seconds(1)]
    }

    @Test(arguments: [1, 8])
    func `all transfers together keep to the limits, even the lowest`(jobs: Int) {
        let world = EdgeWorld()
        world.run(configure: { options in
            options.jobs = jobs
            options.maxUploadBytesPerSecond = 8_192
            options.maxDownloadBytesPerSecond = 16_384
            options.onRetry = { Issue.record("\($0)") }
        }) { client, environment in
            let seconds = try await Self.transfer(fileBytes: 100 << 10, client, environment)
            #expect(abs(seconds[0] - 100) < 2 && abs(seconds[1] - 50) < 2, "\(seconds)")
            #expect(client.traffic.sentBytes == 800 << 10)
            #expect((800 << 10..<810 << 10).contains(client.traffic.receivedBytes))
        }
    }

    @Test func `the transfer limits follow the measured bandwidth`() {
        let world = EdgeWorld()
        world.simulator.network.conditions.bytesPerSecond = 500_000
        world.run { client, environment in
            _ = try await Self.transfer(fileBytes: 300_000, client, environment)
            let bytes = [
                client.transferLimits(for: .upload), client.transferLimits(for: .download),
            ].map(\.requestBytes)
            #expect((350_000...700_000).contains(bytes.min() ?? 0), "\(bytes)")
        }
    }

    @Test func `a distant edge gets more files at once`() {
        let world = EdgeWorld()
        world.simulator.network.conditions.delay = .milliseconds(50)...(.milliseconds(50))
        for number in 0..<12 { world.store.set("box", "\(number)", noise(100)) }
        world.run { client, _ in
            try await client.get(Self.bucket, into: "/out", progress: TransferProgress()) {
                Issue.record("\($0)")
            }
        }
        #expect(world.store.state.withLock { $0.maxAtOnce } > 4)
    }

    @Test func `a body is sent again uncompressed if the edge refuses the coding`() {
        let world = EdgeWorld()
        let text = [UInt8](repeating: 65, count: 10_000)
        world.run(configure: { $0.credentials = .session(Redacted("token")) }) {
            client, environment in
            var path = RemotePath(bucket: "ada", key: "a.txt")
            path.home = .ownDrive
            try await environment.write("/f", text)
            let progress = TransferProgress()
            try await client.put("/f", as: path, progress: progress)
            #expect(progress.counts.bytesDone == 10_000)
        }
        #expect(world.store.content("ada", "a.txt") == text)
        #expect(world.store.state.withLock { $0.compressedCount } == 1)
    }
}

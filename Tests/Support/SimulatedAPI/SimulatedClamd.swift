import Catalog
import IORuntime
import Primitives
import SimulatedRuntime
import Simulation
import Synchronization
import Testing

/// Answers `INSTREAM` as ClamAV 1.4 does. See ops/design/scanning.md.
///
/// A text that contains `VIRUS` is infected. One with `HANG` gets no answer, and `BROKEN` an error.
package final class SimulatedClamd: Sendable {
    package struct Behavior: Sendable {
        package var signature = "VIRUS"
        package var hasAlerts = true
        /// Whether a zip's large member is skipped silently, even with alerts.
        package var truncatesMembers = false
        package var isHung = false
        /// How long a scan takes, except that of a zip file, such as a probe.
        package var delay = Duration.zero
    }

    package static let maxStreamBytes = 3 << 20

    package let behavior = Mutex(Behavior())
    /// The beginnings of what was scanned, in order and without the probes.
    package let scanned = Mutex<[String]>([])

    /// Starts clamd on a new machine, and turns scanning on.
    package init(in testbed: Testbed) async throws {
        let address = SocketAddress(host: "10.9.9.9", port: 3310)
        let machine = testbed.simulator.makeNode("clamd", host: address.host, loops: 1)
        let isStarted = await testbed.cluster.run(on: machine) {
            let loop = machine.environment.loops[0]
            guard let listener = try? machine.environment.listen(on: address, loop: loop) else {
                return false
            }
            loop.spawn {
                while let stream = try? await listener.accept() {
                    loop.spawn {
                        try? await self.serve(stream)
                        stream.close()
                    }
                }
            }
            return true
        }
        try #require(isStarted == true)
        try await testbed.configure(.scanning, ["clamd": address.description])
    }

    private func serve(_ stream: any ByteStream) async throws {
        let deadline = stream.loop.now + .seconds(3_600)
        func read(_ count: Int) async throws -> [UInt8] {
            var (bytes, filled) = ([UInt8](repeating: 0, count: count), 0)
            while filled < count {
                let more = try bytes.withUnsafeMutableBytes { [filled] buffer in
                    try stream.readNow(
                        into: UnsafeMutableRawBufferPointer(rebasing: buffer[filled...]))
                }
                if more == 0 { throw StreamError.endedEarly }
                if more == nil { try await stream.readable(by: deadline) }
                filled += more ?? 0
            }
            return bytes
        }
        guard try await read(10) == Array("zINSTREAM\0".utf8) else { return }
        var content: [UInt8] = []
        // The real one stops reading at its limit, but a simulated reset may lose the answer.
        while content.count <= 2 * Self.maxStreamBytes {
            let count = try await read(4).reduce(0) { $0 << 8 | Int($1) }
            if count == 0 { break }
            content += try await read(count)
        }
        let delay = self.behavior.withLock { $0.delay }
        if delay > .zero, !content.starts(with: "PK".utf8) {
            try await stream.loop.sleep(for: delay)
        }
        guard let answer = self.answer(to: content) else {
            return try await stream.readable(by: deadline)
        }
        try await stream.write(Array(answer.utf8) + [0], by: deadline)
    }

    private func answer(to content: [UInt8]) -> String? {
        let behavior = self.behavior.withLock { $0 }
        if behavior.isHung { return nil }
        if content.count > Self.maxStreamBytes { return "INSTREAM size limit exceeded. ERROR" }
        // The probes are zip files whose first member is encrypted or compressed.
        if content.starts(with: [0x50, 0x4b, 3, 4]), content.count > 30,
            content[6] & 1 == 1 || content[8] != 0
        {
            let isEncrypted = content[6] & 1 == 1
            guard behavior.hasAlerts, isEncrypted || !behavior.truncatesMembers else {
                return "stream: OK"
            }
            let alert = isEncrypted ? "Encrypted.Zip" : "Limits.Exceeded.MaxScanSize"
            return "stream: Heuristics.\(alert) FOUND"
        }
        // It unpacks no zip file that has a ZIP64 value, whose classic field has all bits set.
        if content.starts(with: [0x50, 0x4b, 3, 4]),
            content.firstRange(of: [0xff, 0xff, 0xff, 0xff]) != nil
        {
            return "stream: OK"
        }
        let text = String(repairing: content)
        self.scanned.withLock { $0.append(String(text.prefix(20))) }
        if text.containsBytes("HANG") { return nil }
        if text.containsBytes("BROKEN") { return "stream: Can't allocate memory ERROR" }
        return text.containsBytes(behavior.signature) ? "stream: Test.Own FOUND" : "stream: OK"
    }
}

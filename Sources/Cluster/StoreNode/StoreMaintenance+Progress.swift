import ChunkStore
import IORuntime
import Primitives
import Telemetry
import Wire

/// The files that let a scrub or a scan continue after a restart: a value and its CRC-32C.
extension StoreMaintenance {
    /// The most progress that a crash loses.
    static let saveInterval: Duration = .seconds(60)

    /// Returns `nil` if the file is missing or damaged, which only makes the job start over.
    func progress<Value: WireMessage>(of job: String) async -> Value? {
        let (files, path) = (self.environment.files, "\(self.store.directory)/\(job)")
        return await self.environment.blocking(.disk) { () -> Value? in
            do {
                let bytes = try files.contents(of: path, limit: 1 << 20)
                let encoded = Array(bytes.dropLast(4))
                return bytes == Self.contents(for: encoded) ? try Value(decoding: encoded) : nil
            } catch { return nil }
        }
    }

    func save(_ progress: some WireMessage, of job: String) async {
        let (files, path) = (self.environment.files, "\(self.store.directory)/\(job)")
        do {
            try await self.environment.blocking(.disk) {
                try files.replace(path, with: Self.contents(for: progress.encoded))
            }
        } catch {
            self.logger.warning("cannot save the \(job)'s progress", ["reason": "\(error)"])
        }
    }

    private static func contents(for encoded: [UInt8]) -> [UInt8] {
        var writer = ByteWriter()
        writer.writeRaw(encoded)
        writer.write(CRC32C.of(encoded))
        return writer.bytes
    }
}

@Wire struct ScanProgress: WireMessage, Equatable {
    /// The last chunk that was examined, or `nil` between scans.
    var after: ChunkName?
}

/// The meta nodes that had set a replica aside when they last answered.
@Wire struct EvidenceHolders: WireMessage, Equatable {
    @Limit(4_096) var nodes: [NodeID]
}

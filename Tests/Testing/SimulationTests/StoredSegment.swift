import ChunkProtocol
import ChunkStore
import IORuntime
import Primitives
import SimulatedRuntime
import Testing

/// Access to a segment file on a simulated disk, for tests that corrupt it.
enum StoredSegment {
    /// Returns the path of a store's first segment.
    static func path(on machine: SimulatedNode) -> String? {
        machine.disk.filePaths.first { $0.hasSuffix(".segment") }
    }

    /// Corrupts the first frame of the first record, and updates the header's checksums to match.
    static func forge(on machine: SimulatedNode) async throws {
        let path = try #require(Self.path(on: machine))
        machine.disk.damageCount += 1
        let files = machine.environment.files
        let loop = machine.environment.simulatedLoops[0]
        await withUnsafeContinuation { (done: UnsafeContinuation<Void, Never>) in
            loop.spawn {
                let error: (any Error)? = await machine.environment.blocking(.disk) {
                    do {
                        try Self.forge(try files.open(path, .update))
                        return nil
                    } catch { return error }
                }
                if let error { Issue.record(error) }
                done.resume()
            }
        }
    }

    private static func forge(_ file: any File) throws {
        let header = try file.read(SegmentFormat.maxHeaderBytes, at: 0)
        guard
            case .chunk(let record) = try SegmentFormat.readHeader(
                header[...], segment: 1, offset: 0)
        else {
            Issue.record("the segment does not begin with a chunk record")
            return
        }
        var sealed = try file.read(record.sealedBytes, at: UInt64(record.headerBytes))
        sealed[17] ^= 1
        let forged = SegmentFormat.Record(
            chunk: record.name, slot: record.slot, storedAt: record.storedAt,
            frames: FrameChecksums.of(
                [sealed], lengths: record.frames.map { Int($0.sealedBytes) }))
        try file.write(
            SegmentFormat.header(of: forged, segment: 1, offset: 0) + sealed, at: 0)
        try file.sync()
        file.close()
    }
}

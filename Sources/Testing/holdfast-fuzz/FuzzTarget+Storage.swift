import ChunkProtocol
import FileClient
import Primitives

extension FuzzTarget {
    /// What is read from disks, apart from the messages.
    static let storage: [FuzzTarget] = [
        Self("disk.segment-header", bytes: Self.segmentSamples) {
            try SegmentFormat.readHeader($0[...], segment: 1, offset: 0).recordBytes
        },
        // The target appends the checksum, which would otherwise refuse almost every input.
        Self("disk.upload-record", bytes: [Self.uploadSample]) { bytes in
            var writer = ByteWriter()
            writer.writeRaw(bytes)
            writer.write(CRC32C.of(bytes))
            return UploadRecordFormat.decode(writer.bytes)
        },
    ]

    private static var segmentSamples: [[UInt8]] {
        let (name, slot) = (ChunkName(incarnation: 1, counter: 2), Slot(rawValue: 3))
        let time = Timestamp(milliseconds: 4)
        let record = SegmentFormat.Record(
            chunk: name, slot: slot, storedAt: time,
            frames: [SealedFrame(sealedBytes: 100, checksum: 5)])
        let tombstones = SegmentFormat.Tombstones(
            deletedAt: time, chunks: [.init(name: name, slot: slot)])
        return [
            SegmentFormat.header(of: record, segment: 1, offset: 0),
            Array(SegmentFormat.record(of: tombstones, segment: 1, offset: 0).prefix(64)),
        ]
    }

    private static var uploadSample: [UInt8] {
        var writer = ByteWriter()
        writer.write(UInt8(1))
        for text in ["bucket", "key", "upload"] { writer.writeString(text) }
        for number: UInt64 in [100 << 20, 1, 8 << 20] { writer.write(number) }
        return writer.bytes
    }
}

import Formats
import Primitives
import Testing

@Suite struct ArchiveTests {
    private static let long = String(repeating: "folder/", count: 30) + "ein sehr langer Name ä.txt"

    private static var entries: [(ArchiveEntry, [UInt8])] {
        var program = ArchiveEntry(
            "bin/run", .file, sizeBytes: 700, modifiedNanoseconds: 1_700_000_000_123_456_789)
        program.isExecutable = true
        return [
            (ArchiveEntry("bin", .folder, modifiedNanoseconds: 1_700_000_000_000_000_000), []),
            (program, Array(repeating: 7, count: 700)),
            (ArchiveEntry(Self.long, .file, sizeBytes: 1), [1]),
            (ArchiveEntry("empty", .file), []),
        ]
    }

    @Test(arguments: [
        ("a/..\\..\\x", "a/..\u{FF3C}..\u{FF3C}x"), ("C:/9:30", "C\u{FF1A}/9:30"),
        ("a/.. /b.c", "a/\u{FF0E}\u{FF0E} /b.c"),
    ])
    func `a zip entry stays in its folder on Windows, and has its time in UTC`(
        path: String, name: String
    ) {
        var layout = ZipLayout()
        layout.append(
            ArchiveEntry(path, .file, modifiedNanoseconds: 0x6543_2100 * 1_000_000_000), crc32: 0)
        let timestamp: [UInt8] = [0x55, 0x54, 5, 0, 1, 0x00, 0x21, 0x43, 0x65]
        for bytes in [layout.header(of: layout.files[0]), layout.directory] {
            #expect(bytes.firstRange(of: Array(name.utf8)) != nil)
            #expect(bytes.firstRange(of: timestamp) != nil)
        }
    }

    @Test func `a zip layout predicts the offset of each file`() {
        var layout = ZipLayout()
        for (entry, bytes) in Self.entries {
            layout.append(entry, crc32: CRC32.of(bytes))
        }
        var archive: [UInt8] = []
        for (file, (_, bytes)) in zip(layout.files, Self.entries) {
            #expect(file.start == UInt64(archive.count))
            archive += layout.header(of: file)
            #expect(file.content.lowerBound == UInt64(archive.count))
            archive += bytes
        }
        #expect(layout.directoryStart == UInt64(archive.count))
        archive += layout.directory
        #expect(layout.sizeBytes == UInt64(archive.count))
    }
}

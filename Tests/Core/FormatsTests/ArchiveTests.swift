import Formats
import Foundation
import Primitives
import Testing

@Suite struct ArchiveTests {
    private static let long = String(repeating: "folder/", count: 30) + "ein sehr langer Name ä.txt"

    private static var entries: [(ArchiveEntry, [UInt8])] {
        var program = ArchiveEntry(
            "bin/run", .file, sizeBytes: 700, modifiedNanoseconds: 1_700_000_000_123_456_789)
        program.isExecutable = true
        program.contentHash = Array(0..<32)
        return [
            (ArchiveEntry("bin", .folder, modifiedNanoseconds: 1_700_000_000_000_000_000), []),
            (program, Array(repeating: 7, count: 700)),
            (ArchiveEntry(Self.long, .file, sizeBytes: 1), [1]),
            (ArchiveEntry("empty", .file), []),
            (ArchiveEntry("link", .symbolicLink(target: "../\(Self.long)")), []),
        ]
    }

    @Test func `a tar archive round-trips`() throws {
        var archive: [UInt8] = []
        for (entry, bytes) in Self.entries {
            archive += TarWriter.header(of: entry) + bytes
            archive += TarWriter.padding(after: UInt64(bytes.count))
        }
        archive += TarWriter.end
        #expect(archive.count.isMultiple(of: TarWriter.blockBytes))

        #expect(try Self.steps(of: archive) == Self.entries.map { .entry($0.0) })
    }

    /// Returns the entries of an archive, including skipped ones.
    private static func steps(of archive: [UInt8]) throws -> [TarReader.Step] {
        var reader = TarReader()
        var found: [TarReader.Step] = []
        var rest = archive[...]
        func take(_ count: Int) -> [UInt8] {
            defer { rest = rest.dropFirst((count + 511) / 512 * 512) }
            return Array(rest.prefix(count))
        }
        while true {
            let step = try reader.read(header: take(512))
            switch step {
            case .next: continue
            case .readExtendedHeader(let count):
                try reader.read(extendedHeader: take(count))
                continue
            case .entry(let entry): _ = take(Int(entry.sizeBytes))
            case .skip(_, let size, _): _ = take(Int(size))
            case .end: return found
            }
            found.append(step)
        }
    }

    /// `Archives/create` generated these with GNU tar and bsdtar.
    @Test(arguments: ["gnu", "oldgnu", "pax-0.0", "pax-0.1", "pax-1.0", "bsdtar"])
    func `every entry of a real archive is read correctly or skipped with a reason`(
        format: String
    ) throws {
        let url = try #require(
            Bundle.module.url(forResource: format, withExtension: "tar", subdirectory: "Archives"))
        let found = try Self.steps(of: Array(try Data(contentsOf: url))).map { step in
            switch step {
            case .entry(let entry): "\(entry.path) \(entry.kind) \(entry.sizeBytes)"
            case .skip(let path, _, let reason): "\(path) \(reason)"
            case .next, .readExtendedHeader, .end: ""
            }
        }
        let long = String(repeating: "n", count: 200)
        #expect(
            found == [
                "sparse sparseFile", "plain file 5", "hard hardLink", "pipe unsupportedType",
                "\(long) file 4", "link symbolicLink(target: \"\(long)\") 0",
                "\u{FE0F} last file 4",
            ])
    }

    private static func header(_ path: String, type: Unicode.Scalar, size: [UInt8]) -> [UInt8] {
        var block = TarWriter.header(of: ArchiveEntry(path, .file))
        block.replaceSubrange(124..<136, with: size)
        block.replaceSubrange(148..<157, with: Array("        \(type)".utf8))
        let sum = String(block.reduce(0) { $0 + Int($1) }, radix: 8).utf8
        block.replaceSubrange(148..<148 + sum.count, with: sum)
        return block
    }

    @Test(
        arguments: [
            ("big", "0", .entry(ArchiveEntry("big", .file, sizeBytes: 1 << 40))),
            ("folder", "5", .entry(ArchiveEntry("folder", .folder))),
            ("folder/", "0", .skip(path: "folder/", sizeBytes: 1 << 40, .unsupportedType)),
            ("link", "2", .skip(path: "link", sizeBytes: 1 << 40, .unsupportedType)),
            ("volume", "M", .skip(path: "volume", sizeBytes: 1 << 40, .unsupportedType)),
            (".", "0", .skip(path: ".", sizeBytes: 1 << 40, .invalidName)),
        ] as [(String, Unicode.Scalar, TarReader.Step)])
    func `the data of an entry with a base-256 size is never parsed as headers`(
        path: String, type: Unicode.Scalar, expected: TarReader.Step
    ) throws {
        var reader = TarReader()
        let block = Self.header(path, type: type, size: [0x80, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0])
        #expect(try reader.read(header: block) == expected)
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

    @Test(arguments: [0, 148, 257] as [Int])
    func `a corrupt header is rejected`(place: Int) {
        var block = TarWriter.header(of: ArchiveEntry("a", .file))
        block[place] ^= 1
        var reader = TarReader()
        #expect(throws: TarReader.Failure.self) { try reader.read(header: block) }
    }

    @Test(
        arguments: [
            ([UInt8](repeating: 0xff, count: 9) + [0xfe, 0xae, 0x80], -86_400),
            ([0x80, 0, 0, 0, 0x7f, 0, 0, 0, 0, 0, 0, 0], 9_223_372_036),
        ] as [([UInt8], Int64)])
    func `a binary time of GNU tar may be before 1970, and does not overflow`(
        field: [UInt8], seconds: Int64
    ) throws {
        var block = TarWriter.header(of: ArchiveEntry("a", .file))
        block.replaceSubrange(136..<156, with: field + Array("        ".utf8))
        let sum = String(block.reduce(0) { $0 + Int($1) }, radix: 8).utf8
        block.replaceSubrange(148..<148 + sum.count, with: sum)
        var reader = TarReader()
        let entry = ArchiveEntry("a", .file, modifiedNanoseconds: seconds * 1_000_000_000)
        #expect(try reader.read(header: block) == .entry(entry))
    }

    @Test func `a zip layout predicts the offset of each file`() {
        var layout = ZipLayout()
        for (entry, bytes) in Self.entries where entry.path != "link" {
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

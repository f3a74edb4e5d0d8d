import Documents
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

    @Test func `what a tar archive was made of comes out of it`() throws {
        var archive: [UInt8] = []
        for (entry, bytes) in Self.entries {
            archive += TarWriter.header(of: entry) + bytes
            archive += TarWriter.padding(after: UInt64(bytes.count))
        }
        archive += TarWriter.end
        #expect(archive.count.isMultiple(of: TarWriter.blockBytes))

        var reader = TarReader()
        var found: [ArchiveEntry] = []
        var rest = archive[...]
        func take(_ count: Int) -> [UInt8] {
            defer { rest = rest.dropFirst((count + 511) / 512 * 512) }
            return Array(rest.prefix(count))
        }
        reading: while true {
            switch try reader.read(header: take(512)) {
            case .next: continue
            case .readDetails(let count): try reader.read(details: take(count))
            case .entry(let entry):
                found.append(entry)
                _ = take(Int(entry.sizeBytes))
            case .skip(let path, _): Issue.record("\(path) was skipped")
            case .end: break reading
            }
        }
        #expect(found == Self.entries.map(\.0))
    }

    @Test(arguments: [0, 148, 257] as [Int])
    func `a damaged header is no header`(place: Int) {
        var block = TarWriter.header(of: ArchiveEntry("a", .file))
        block[place] ^= 1
        var reader = TarReader()
        #expect(throws: TarReader.Fault.self) { try reader.read(header: block) }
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

    @Test func `a zip archive says where each file will be before it is read`() {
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

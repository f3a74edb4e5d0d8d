import Delta
import Primitives
import Testing

@Suite struct PatchTests {
    private static let magic: [UInt8] = [0x72, 0x73, 0x02, 0x36]

    private static func commands(
        _ bytes: [UInt8], baseBytes: UInt64 = 1 << 40, outputBytes: UInt64
    ) throws -> [Patch.Parser.Command] {
        var reader = ByteReader(bytes)
        var parser = Patch.Parser(baseBytes: baseBytes, outputBytes: outputBytes)
        var commands: [Patch.Parser.Command] = []
        while let command = try parser.next(from: &reader) {
            if case .literal(let count) = command { _ = try reader.readRaw(Int(count)) }
            commands.append(command)
        }
        return commands
    }

    @Test func `a patch has the bytes that librsync specifies`() throws {
        let long = [UInt8](repeating: 9, count: 65)
        let far: UInt64 = 1 << 32
        let patch = Patch([
            .literal([7, 8]), .copy(1..<301), .literal(long[...]), .copy(far..<far + 1),
        ])
        let parts: [[UInt8]] = [
            Self.magic, [0x02, 7, 8], [0x46, 1, 0x01, 0x2c], [0x41, 65], long,
            [0x51, 0, 0, 0, 1, 0, 0, 0, 0, 1], [0],
        ]
        #expect(patch.encoded == parts.flatMap { $0 })
        #expect(
            try Self.commands(patch.encoded, outputBytes: 368) == [
                .literal(count: 2), .copy(1..<301), .literal(count: 65), .copy(far..<far + 1),
            ])
    }

    @Test func `a patch builds its output from a base in memory, and nothing may follow it`() throws
    {
        let patch = Patch([.copy(2..<4), .literal([9]), .copy(0..<1)]).encoded
        #expect(try Patch.apply(patch, to: [1, 2, 3, 4], outputBytes: 4) == [3, 4, 9, 1])
        #expect(throws: FormatError.self) {
            try Patch.apply(patch + [0], to: [1, 2, 3, 4], outputBytes: 4)
        }
    }

    @Test func `copies beyond the limit are sent as literals, and refused otherwise`() throws {
        let count = Patch.maxCopies + 5
        var copies = CopyList()
        for offset in 0..<UInt64(count) { copies.append(from: 0, to: offset, count: 1) }
        let patch = Patch(building: Array(repeating: 0, count: count), at: 0, from: copies)
        #expect(
            try Self.commands(patch.encoded, outputBytes: UInt64(count)).last == .literal(count: 5))
        let tooMany = Patch(Array(repeating: .copy(0..<1), count: count)).encoded
        #expect(throws: FormatError.self) { try Self.commands(tooMany, outputBytes: UInt64(count)) }
    }

    @Test(
        arguments: [
            [], [0], [0x55], [0x45, 0, 0], [0x45, 0, 5, 0], [0x45, 7, 4, 0], [0x04, 1, 2],
            [0x51, 255, 255, 255, 255, 255, 255, 255, 255, 4, 0],
        ] as [[UInt8]])
    func `a patch that doesn't build 4 bytes from a base of 10 is refused`(commands: [UInt8]) {
        #expect(throws: FormatError.self) {
            try Self.commands(Self.magic + commands, baseBytes: 10, outputBytes: 4)
        }
    }
}

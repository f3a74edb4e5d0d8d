import Catalog
import Primitives
import TestSupport
import Testing
import Wire

/// A command's tag is one byte, or an escape and two bytes.
@Suite struct CommandTagTests {
    private static func decode(_ bytes: [UInt8]) throws -> UInt16 {
        var reader = ByteReader(bytes)
        let tag = try CommandTag.read(from: &reader)
        try reader.finish()
        return tag
    }

    @Test func `a tag below 255 is one byte, and any other is three`() {
        for byte in 0..<UInt8.max { expectEqual(CommandTag.encoded(UInt16(byte)), [byte]) }
        expectEqual(CommandTag.encoded(255), [0xff, 0xff, 0x00])
        expectEqual(CommandTag.encoded(300), [0xff, 0x2c, 0x01])
        expectEqual(CommandTag.encoded(UInt16.max), [0xff, 0xff, 0xff])
    }

    @Test func `every tag decodes to itself`() throws {
        for tag in 0...UInt16.max {
            let decoded = try Self.decode(CommandTag.encoded(tag))
            expectEqual(decoded, tag)
        }
    }

    @Test func `a truncated tag, or one with a needless escape, is refused`() {
        var inputs: [[UInt8]] = [[], [0xff], [0xff, 0x2c]]
        for byte in 0..<UInt8.max { inputs.append([0xff, byte, 0]) }
        for bytes in inputs {
            #expect(throws: FormatError.self, "\(bytes)") { try Self.decode(bytes) }
        }
    }

    /// Nodes authorize a command by `peek`, so it must see the tag that the leader decodes.
    @Test func `peeking and decoding agree about an escaped tag`() throws {
        expectEqual(CatalogCommand.peek([2, 0, 0xff, 0x2c, 0x01]).tag, 300)
        for operation in try CatalogFormatTests.operations() where operation.rules.tag < 255 {
            var escaped: [UInt8] = operation.encoded
            escaped.insert(0xff, at: 0)
            escaped.insert(0, at: 2)
            #expect(throws: FormatError.self) { try AnyCommand(decoding: escaped) }
            expectEqual(CatalogCommand.peek([2, 0] + escaped).tag, 0)
        }
    }
}

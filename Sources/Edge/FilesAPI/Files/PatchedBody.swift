import Catalog
import Delta
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// The content that a patch builds from a base file. The patch is applied as it arrives.
///
/// A client that changes a little of a file sends a `Patch` instead of the content. Each of its
/// commands either copies a range of the *base*, a stored version, or brings literal bytes.
final class PatchedBody: BodySource {
    /// How much of the patch is read ahead to parse a command.
    private static let readAheadBytes = 4 << 10

    private let patch: any BodySource
    private let exchange: APIExchange
    private let reader: ObjectReader
    private let base: ObjectBody
    private var parser: Patch.Parser
    /// The bytes of the patch that were read ahead.
    private var input: ArraySlice<UInt8> = []
    /// The bytes that the current command has yet to build, and where they come from.
    private var leftBytes: UInt64 = 0
    private var isCopying = false
    private var hasEnded = false

    init(_ patch: any BodySource, of exchange: APIExchange, base: ObjectReader, outputBytes: UInt64)
    {
        self.exchange = exchange
        self.patch = patch
        self.reader = base
        self.base = ObjectBody(base)
        self.parser = Patch.Parser(baseBytes: base.head.size, outputBytes: outputBytes)
    }

    func next(upTo limit: Int) async throws -> [UInt8] {
        if self.leftBytes == 0, !self.hasEnded { try await self.startCommand() }
        guard !self.hasEnded else { return [] }
        let wanted = Int(min(UInt64(limit), self.leftBytes))
        let bytes: [UInt8]
        if self.isCopying {
            do throws {
                bytes = try await self.base.next(upTo: wanted)
            } catch AccessError.unreadable { throw Refusal.baseGone }
            // The bandwidth limit counts what a patch builds, like what a decoder does.
            await self.exchange.moved(bytes.count)
        } else if self.input.isEmpty {
            bytes = try await self.patch.next(upTo: wanted)
        } else {
            bytes = Array(self.input.prefix(wanted))
            self.input = self.input.dropFirst(wanted)
        }
        guard !bytes.isEmpty else { throw Self.invalid(.truncated(offset: 0)) }
        self.leftBytes -= UInt64(bytes.count)
        return bytes
    }

    private func startCommand() async throws {
        // One byte more than a command shows whether anything follows the patch's end.
        while self.input.count <= Patch.Parser.maxCommandBytes {
            let more = try await self.patch.next(upTo: Self.readAheadBytes)
            if more.isEmpty { break }
            self.input = (Array(self.input) + more)[...]
        }
        var reader = ByteReader(Array(self.input.prefix(Patch.Parser.maxCommandBytes + 1)))
        do {
            switch try self.parser.next(from: &reader) {
            case .copy(let range):
                self.reader.restrict(to: range)
                (self.isCopying, self.leftBytes) = (true, UInt64(range.count))
            case .literal(let count): (self.isCopying, self.leftBytes) = (false, count)
            case nil:
                try reader.finish()
                self.hasEnded = true
            }
        } catch { throw Self.invalid(error) }
        self.input = self.input.dropFirst(reader.offset)
    }

    private static func invalid(_ error: FormatError) -> Refusal { .invalidPatch("\(error)") }
}

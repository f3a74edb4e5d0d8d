import Catalog
import Primitives
import TestSupport
import Testing
import Wire

/// Properties that every command must have.
@Suite struct EveryCommandTests {
    /// The tags of all commands, discovered by decoding so that no list needs to be maintained.
    static let tags: [UInt16] = (0...UInt16.max).filter { tag in
        do throws(FormatError) {
            _ = try CatalogCommand(decoding: [2, 0] + CommandTag.encoded(tag))
            return true
        } catch {
            if case .invalid("operation", _) = error { return false }
            return true
        }
    }

    private static let identity = CommandIdentity(
        stream: client, sequence: 1, firstUnacknowledged: 1)

    @Test func `the samples cover every command`() throws {
        #expect(Self.tags.count >= 49)
        expectEqual(Set(try CatalogFormatTests.operations().map { $0.rules.tag }), Set(Self.tags))
    }

    /// A meta node decodes as little of a command as possible before appending it to the log.
    @Test func `an encoded command has the same proposer as the decoded one`() throws {
        for operation in try CatalogFormatTests.operations() {
            for identity in operation.isIdempotent ? [nil, Self.identity] : [Self.identity] {
                let command = CatalogCommand(identity: identity, operation: operation)
                try expectEqual(
                    CatalogCommand.proposer(ofEncoded: command.encoded), operation.proposer,
                    "\(operation)")
            }
        }
    }

    @Test func `no node may propose a command that this release does not know`() {
        let unused: [UInt16] = (0...UInt16(511)).filter { !Self.tags.contains($0) }
        let unknown: [[UInt8]] = unused.map { CommandTag.encoded($0) }
        let start: [UInt8] = [2, 1] + Self.identity.encoded
        let nameless: [[UInt8]] = unknown.map { [2, 0] + $0 }
        let named: [[UInt8]] = unknown.map { start + $0 }
        for bytes in nameless + named + [[], [2], [2, 0], [2, 1, 0]] {
            #expect(throws: FormatError.self, "\(bytes)") {
                try CatalogCommand.proposer(ofEncoded: bytes)
            }
        }
    }
}

@Suite struct EveryQueryTests {
    @Test func `the samples cover every query`() {
        let tags = (0...UInt8.max).filter { tag in
            do throws(FormatError) {
                _ = try AnyQuery(decoding: [tag])
                return true
            } catch {
                if case .invalid("query", _) = error { return false }
                return true
            }
        }
        #expect(tags.count >= 34)
        expectEqual(Set(CatalogFormatTests.queries.map { $0.encoded[0] }), Set(tags))
    }
}

import Testing
import WebDAV

@Suite struct SelectionCacheTests {
    private struct Malformed: Error {}

    private let cache = SelectionCache()

    /// Returns whether the body had to be parsed.
    private func parses(_ body: [UInt8], as selection: PropertySelection = .names) async throws
        -> Bool
    {
        var isParsed = false
        let found = try await self.cache.selection(for: body) {
            isParsed = true
            return selection
        }
        #expect(found == selection)
        return isParsed
    }

    @Test func `each body is parsed once, and keeps its own selection`() async throws {
        for isFirst in [true, false] {
            #expect(try await self.parses([1], as: .names) == isFirst)
            #expect(try await self.parses([2], as: .named([])) == isFirst)
        }
    }

    @Test func `a refused or long body isn't kept, and many bodies evict the first`() async throws {
        for _ in 0..<2 {
            await #expect(throws: Malformed.self) {
                try await self.cache.selection(for: [0]) { throw Malformed() }
            }
            #expect(try await self.parses(Array(repeating: 0, count: 9 << 10)))
        }
        for byte in UInt8(0)..<100 {
            _ = try await self.parses(Array(repeating: byte, count: 8_000))
        }
        #expect(try await self.parses(Array(repeating: 0, count: 8_000)))
    }
}

import Primitives
import Testing
import Wire

struct DerivedCodecTests {
    @Wire struct Before: WireMessage, Equatable {
        static let maxNameBytes = 3

        @Label("on") let node: NodeID
        @Limit(1...Before.maxNameBytes) let name: String
    }

    @Wire struct After: WireMessage, Equatable {
        private static let maxTags = 2

        let node: NodeID
        @Limit(1...3) let name: String
        @Limit(Self.maxTags, 4) var tags: [String] = []
        @Limit(2, 1) var notes: [UInt8: [UInt8]] = [:]
        @Limit(9) var weight: UInt16?
        var quota: UInt64??
        var isPinned = false

        private var isWellFormed: Bool { !self.tags.contains(self.name) }
    }

    @Wire enum Change: WireMessage, Equatable {
        @Tag(7) case cleared
        @Tag(2) @Limit(10, 2) case set(Before, count: Int, [Slot] = [])
    }

    private let plain = After(node: NodeID(1), name: "a")

    @Test func `a struct is a count and its fields, and an enum begins with its tag`() throws {
        let before = Before(on: NodeID(1), name: "a")
        #expect(before.encoded == [2, 1, 0, 0, 0, 1, 0, 0, 0, 97])
        #expect(Change.cleared.encoded == [7])
        #expect(Change.set(before, count: 3).encoded == [2, 2] + before.encoded + [3, 0, 0, 0])
        let change = Change.set(before, count: 10, [Slot(rawValue: 5)])
        #expect(try Change(decoding: change.encoded) == change)
        #expect(throws: FormatError.self) { try Change(decoding: [3]) }
    }

    @Test func `an older release reads exactly the values that use no new field`() throws {
        #expect(try After(decoding: Before(decoding: self.plain.encoded).encoded) == self.plain)
        let pinned = After(node: NodeID(1), name: "a", isPinned: true)
        #expect(throws: FormatError.unknownVersion(7)) { try Before(decoding: pinned.encoded) }
    }

    @Test func `every kind of field survives, and no truncation decodes`() throws {
        let full = After(
            node: NodeID(1), name: "abc", tags: ["", "éé"], notes: [2: [1], 1: []], weight: 9,
            quota: .some(nil))
        #expect(try After(decoding: full.encoded) == full)
        #expect(full.checkedSize == full.encoded.count)
        for end in full.encoded.indices {
            #expect(throws: FormatError.self) { try After(decoding: full.encoded[..<end]) }
        }
    }

    @Test func `a default that is written out is refused`() {
        let padded = [3] + self.plain.encoded.dropFirst() + [0, 0, 0, 0]
        #expect(throws: FormatError.self) { try After(decoding: padded) }
    }

    @Test func `each limit and rule is enforced`() {
        let changes: [(inout After) -> Void] = [
            { $0 = After(node: $0.node, name: "") }, { $0.tags = ["", "", ""] },
            { $0.tags = ["ééé"] }, { $0.notes = [1: [1, 2]] }, { $0.weight = 10 },
            { $0.tags = [$0.name] },
        ]
        for change in changes {
            var value = self.plain
            change(&value)
            #expect(throws: FormatError.self, "\(value)") { try After(decoding: value.encoded) }
            #expect(value.checkedSize == nil, "\(value)")
        }
        let before = Before(on: NodeID(1), name: "a")
        for count in [-1, 11] { #expect(Change.set(before, count: count).checkedSize == nil) }
    }
}

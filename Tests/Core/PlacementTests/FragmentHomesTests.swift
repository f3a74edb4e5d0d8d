import Placement
import Primitives
import Testing
import Wire

struct FragmentHomesTests {
    /// Returns one node for each letter, which names its zone.
    private func nodes(_ zones: String) -> [NodeDescriptor] {
        zones.enumerated().map { NodeDescriptor(id: NodeID(UInt32($0 + 1)), zone: "\($1)") }
    }

    private func layout(_ code: ErasureCode, on nodes: [NodeDescriptor], after old: Layout? = nil)
        throws -> Layout
    {
        let base = try LayoutBuilder.build(
            version: LayoutVersion(1), nodes: nodes, partitionBits: 10)
        return try Layout(
            version: base.version, replicaCount: 3, partitionBits: 10, nodes: nodes,
            homeSets: base.homeSets, assignment: base.assignment,
            coding: LayoutBuilder.coding(CodingPolicy(code: code), on: nodes, after: old ?? base))
    }

    private func homes(_ layout: Layout) -> [[NodeID]] {
        (0..<1_024).map { layout.coding?.table[Partition($0)] ?? [] }
    }

    @Test(arguments: [
        ("3+2", "aaaaabbc"), ("6+3", "aaaaaaabbbccc"), ("2+2", "aaabbb"), ("4+2", "aaabbccd"),
    ])
    func `no zone gets more fragments than may be lost, also when zones are named later`(
        name: String, zones: String
    ) throws {
        let code = try #require(ErasureCode(name))
        #expect(code.obstacle(on: self.nodes(zones)) == nil)
        let unnamed = try self.layout(
            code, on: self.nodes(String(zones.map { _ in Character("a") })))
        for old in [nil, unnamed] {
            let layout = try self.layout(code, on: self.nodes(zones), after: old)
            #expect(try Layout(decoding: layout.encoded) == layout)
            for homes in Set(self.homes(layout)) {
                let byZone = Dictionary(grouping: homes) { layout.descriptor(of: $0)?.zone }
                #expect(byZone.values.allSatisfy { $0.count <= code.parityCount })
            }
        }
    }

    @Test(arguments: ["abcd", "aaabbb", "aaaabc"])
    func `a code is refused if stores or zones are too few`(zones: String) {
        #expect(ErasureCode.threePlusTwo.obstacle(on: self.nodes(zones)) != nil)
    }

    @Test func `a new store takes its share, and nothing else moves`() throws {
        let old = try self.layout(.threePlusTwo, on: self.nodes("abcdefg"))
        let new = try self.layout(.threePlusTwo, on: self.nodes("abcdefgh"), after: old)
        let gained = zip(self.homes(new), self.homes(old)).flatMap { Set($0).subtracting($1) }
        #expect((620...700).contains(gained.count))
    }

    @Test func `with too few stores, all that are left become homes`() throws {
        let old = try self.layout(.threePlusTwo, on: self.nodes("abcdef"))
        let nodes = old.nodes.map { $0.id.rawValue <= 2 ? $0.with(.silent) : $0 }
        let new = try self.layout(.threePlusTwo, on: nodes, after: old)
        #expect(Set(self.homes(new)) == [[1, 3, 4, 5, 6].map { NodeID($0) }])
    }

    @Test func `a fragment's name leads back to its chunk`() {
        let name = ChunkName(high: .max, low: 0xffff_ffff_ffff)
        for id in ErasureCode.allCases.flatMap(\.fragments) {
            #expect(name.with(id).fragment == id && name.with(id).whole == name)
        }
    }

    @Test func `only large, old chunks are selected`() {
        let (policy, time) = (
            CodingPolicy(code: .threePlusTwo), Timestamp(milliseconds: 2 << 40 - 5)
        )
        let name = ChunkName(time: time, random: [UInt8](repeating: 255, count: 9))
        #expect(policy.selects(name, sealedBytes: 384 << 10, at: time + .seconds(86_400)))
        #expect(!policy.selects(name, sealedBytes: 383 << 10, at: time + .seconds(86_400)))
        #expect(!policy.selects(name, sealedBytes: 384 << 10, at: time + .seconds(86_399)))
        #expect(!policy.selects(name, sealedBytes: 384 << 10, at: time + .seconds(-1)))
    }
}

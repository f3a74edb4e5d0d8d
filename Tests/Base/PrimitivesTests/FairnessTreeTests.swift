import Primitives
import Testing

@Suite struct FairnessTreeTests {
    private struct Holding {
        let item: Int?
        let path: [String]
        let weight: Int
    }

    /// Finds the victims by adding up everything again at each level.
    private static func victims(
        of all: [Holding], numbers: [[String]: UInt64], for newcomer: [String]?, depth: Int
    ) -> [Int] {
        var (rest, newcomer) = (all, newcomer)
        for level in 0..<depth {
            let divisions = Dictionary(grouping: rest) { Array($0.path[...level]) }
            let weights = divisions.mapValues { $0.reduce(0) { $0 + $1.weight } }
            func rank(_ path: [String]) -> (Int, Int, String) {
                (weights[path] ?? 0, -Int(numbers[path] ?? 0), path[level])
            }
            let losers = divisions.filter { $0.value.contains { $0.item != nil } }
            guard let largest = losers.keys.max(by: { rank($0) < rank($1) }) else { return [] }
            let own = newcomer.map { Array($0[...level]) }
            if let own, rank(largest).0 > rank(own).0 + 1 { newcomer = nil }
            rest = divisions[newcomer == nil ? largest : own ?? []] ?? []
        }
        return newcomer == nil ? rest.compactMap(\.item) : []
    }

    @Test(arguments: [(1, 40), (2, 6), (3, 3)], [1, 9])
    func `any additions and removals leave the victims that a recount finds`(
        shape: (depth: Int, names: Int), maxWeight: Int
    ) {
        var random = SeededGenerator(seed: UInt64(shape.names * maxWeight))
        func path() -> [String] {
            (0..<shape.depth).map { _ in "\(Int.random(in: 0..<shape.names, using: &random))" }
        }
        var (tree, all, numbers) = (FairnessTree<Int>(), [Holding](), [[String]: UInt64]())
        for step in 0..<400 {
            let index = Int.random(in: 0..<50, using: &random)
            if index < all.count, let item = all[index].item {
                let gone = all.remove(at: index)
                #expect(tree.remove(item, at: gone.path[...]) == gone.weight)
            } else {
                let new = Holding(
                    item: step % 20 == 0 ? nil : step, path: path(),
                    weight: .random(in: 1...maxWeight, using: &random))
                let number = UInt64.random(in: 0..<4, using: &random)
                tree.add(new.item, at: new.path[...], weight: new.weight, number: number)
                all.append(new)
                for level in new.path.indices { numbers[Array(new.path[...level])] = number }
            }
            #expect(tree.remove(-1, at: path()[...]) == nil)
            let newcomer = path()
            let expected = [nil, newcomer].map {
                Self.victims(of: all, numbers: numbers, for: $0, depth: shape.depth)
            }
            #expect([tree.victims, tree.victims(for: newcomer[...])] == expected)
        }
    }

    @Test func `more addresses protect nothing, and nobody displaces themselves`() {
        var tree = FairnessTree<Int>()
        for item in 0..<3 { tree.add(item, at: ["ada", ""]) }
        for item in 3..<8 { tree.add(item, at: ["visitors", "\(min(item, 5))"]) }
        #expect(tree.victims == [5, 6, 7])
        #expect(tree.victims(for: ["ada", ""]) == [5, 6, 7])
        #expect(tree.victims(for: ["visitors", "3"]) == [5, 6, 7])
        #expect(tree.victims(for: ["visitors", "5"]) == [])
    }

    @Test func `an only item is lost just if it is expendable, and the newcomer has none`() {
        var tree = FairnessTree<Int>()
        tree.add(1, at: ["ada"], number: 1)
        tree.add(2, at: ["ben"], number: 2)
        #expect(tree.victims(for: ["cleo"]) == [])
        #expect(tree.victims(for: ["cleo"]) { _ in true } == [1])
        #expect(tree.victims(for: ["ben"]) { _ in true } == [])
    }
}

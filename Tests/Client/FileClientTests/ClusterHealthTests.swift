import FileClient
import IORuntime
import Primitives
import Testing

@Suite struct ClusterHealthTests {
    /// Returns the table for five nodes, of which `asked` are queried.
    private func table(
        asked: ClosedRange<Int> = 1...5, down: Set<Int> = [], rest: String = "",
        link: (Int, Int) -> String = { _, _ in "up" }
    ) throws -> StatusTable {
        StatusTable(
            try asked.map { node in
                let address = SocketAddress(host: "10.0.0.\(node)", port: 9100)
                if down.contains(node) { return NodeStatusResult(address, .failure(.noAnswer)) }
                let links = (1...5).filter { $0 != node }.map { peer in
                    let state = down.contains(peer) ? "down" : link(node, peer)
                    return #"{"node":\#(peer),"state":"\#(state)"}"#
                }
                let json = """
                    {"node":\(node),"cluster":"ff","zone":"a","version":"1","members":[1,2,3,4,5],
                     "durability":"survives",\(rest)"links":[\(links.joined(separator: ","))]}
                    """
                return NodeStatusResult(
                    address, .success(try #require(NodeStatus(json: Array(json.utf8)))))
            })
    }

    /// Returns the STATE column of the first rows.
    private func states(_ table: StatusTable, _ count: Int = 5) -> [String] {
        table.lines.dropFirst().prefix(count).map { String($0.split(separator: " ")[3]) }
    }

    @Test func `only a healthy cluster states its durability`() throws {
        let healthy = try self.table()
        #expect(!healthy.health.isDegraded && healthy.lines.contains("durability: survives"))
        let degraded = try self.table(down: [2, 3, 4])
        #expect(degraded.health.problems == ["3 nodes down"])
        #expect(self.states(degraded) == ["isolated", "DOWN:", "DOWN:", "DOWN:", "isolated"])
        #expect(!degraded.lines.contains { $0.contains("survives") })
    }

    @Test(arguments: [
        ("down", "1 link broken", "WARNING: node 2 cannot reach node 3"),
        ("lossy", "1 link lossy", "WARNING: node 3 has a lossy link to node 2"),
    ])
    func `a bad link is named, and both its ends are up`(
        state: String, problem: String, line: String
    ) throws {
        let table = try self.table { Set([$0, $1]) == [2, 3] ? state : "up" }
        #expect(table.health.problems == [problem])
        #expect(table.lines.contains(line))
        #expect(self.states(table) == ["up", "up", "up", "up", "up"])
    }

    @Test func `the minority side of a partition is unreachable`() throws {
        let table = try self.table { ($0 > 3) == ($1 > 3) ? "up" : "down" }
        #expect(self.states(table) == ["up", "up", "up", "unreachable", "unreachable"])
        #expect(table.health.problems == ["2 nodes unreachable", "6 links broken"])
    }

    @Test func `one node's report is enough to show that another is cut off`() throws {
        func table(asking node: Int) throws -> StatusTable {
            try self.table(asked: node...node) { $0 == 5 || $1 == 5 ? "down" : "up" }
        }
        #expect(try table(asking: 1).lines.contains("WARNING: node 1 cannot reach node 5"))
        #expect(try self.states(table(asking: 5), 1) == ["unreachable"])
    }

    @Test(arguments: [
        (#""ready":false,"#, "1 node joining"),
        (#""disk":{"space":"low","freeBytes":1,"recoveryBytes":2},"#, "1 disk nearly full"),
        (
            // The node that is named as the leader responds, and says that it is a follower.
            """
            "groups":[{"group":1,"role":"follower","leader":1,"term":3,"applied":4,"commit":4}],
            """,
            "1 group without a leader"
        ),
        (
            """
            "repairs":[{"group":1,"isCounting":false,"copiesPending":1,"bytesPending":1,
            "chunksWithOneCopy":0,"chunksWithoutCopy":0,"bytesPerSecond":0}],
            """, "copies missing"
        ),
    ])
    func `a node's own problems degrade the cluster`(rest: String, problem: String) throws {
        #expect(try self.table(asked: 1...1, rest: rest).health.problems == [problem])
    }
}

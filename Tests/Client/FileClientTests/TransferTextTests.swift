import FileClient
import IORuntime
import Primitives
import Testing

@Suite struct TransferTextTests {
    private func counts(
        files: Int, done: Int, bytes: UInt64, bytesDone: UInt64, isTotalKnown: Bool = true
    ) -> TransferProgress.Counts {
        var counts = TransferProgress.Counts()
        counts.files = files
        counts.filesDone = done
        counts.bytes = bytes
        counts.bytesDone = bytesDone
        counts.isTotalKnown = isTotalKnown
        return counts
    }

    @Test(arguments: [
        (0, "0 B"), (999, "999 B"), (1000, "1.0 kB"), (1999, "1.9 kB"), (1_250_000, "1.2 MB"),
        (50_000_000_000, "50.0 GB"), (UInt64.max, "18.4 EB"),
    ])
    func `sizes are short`(bytes: UInt64, text: String) {
        #expect(TransferText.size(bytes) == text)
    }

    @Test(arguments: [
        (0, "0 s"), (99, "99 s"), (150, "3 min"), (7500, "2 h 5 min"), (900_000, "10 d"),
    ])
    func `durations are short`(seconds: UInt64, text: String) {
        #expect(TransferText.span(seconds: seconds) == text)
    }

    @Test func `the rate and the time left use the last few seconds`() {
        var text = TransferText("uploaded", start: Instant(nanoseconds: 0))
        func at(_ seconds: Int64) -> Instant { Instant(nanoseconds: 0) + .seconds(seconds) }
        let early = self.counts(files: 4, done: 0, bytes: 1_000_000, bytesDone: 0)
        #expect(text.bytesPerSecond == nil)
        for second in 0..<30 { text.sample(early, at: at(Int64(second))) }
        let late = self.counts(files: 4, done: 1, bytes: 1_000_000, bytesDone: 500_000)
        text.sample(late, at: at(30))
        #expect(text.bytesPerSecond == 50_000)
        #expect(
            text.line(late) == "uploaded 1/4 files, 500.0 kB of 1.0 MB, 50.0 kB/s, 10 s left")
        #expect(text.summary(late, at: at(30)) == "uploaded 1 file, 500.0 kB in 30.0 s")
    }

    @Test func `a bar fits its terminal`() {
        let text = TransferText("downloaded", start: Instant(nanoseconds: 0))
        let half = self.counts(files: 2, done: 1, bytes: 2000, bytesDone: 1000)
        let whole = self.counts(files: 2, done: 2, bytes: 2000, bytesDone: 2000)
        #expect(text.bar(half, columns: 100).hasPrefix("[############............] downloaded"))
        #expect(text.bar(whole, columns: 100).hasPrefix("[########################] downloaded"))
        for columns in 0..<100 {
            #expect(text.bar(half, columns: columns).count <= max(0, columns - 1))
        }
        let open = self.counts(files: 2, done: 1, bytes: 9, bytesDone: 1, isTotalKnown: false)
        #expect(text.bar(open, columns: 100) == "downloaded 1/2+ files, 1 B of 9 B+")
    }

    @Test func `control characters are escaped`() {
        #expect(TransferText.printable("a\u{1B}[2Jé\n\u{9B}") == "a\\u{1b}[2Jé\\u{a}\\u{9b}")
    }

    @Test func `the table warns about recovering logs and advises if there is no leader`() throws {
        func lines(_ role: String) throws -> [String] {
            let status = """
                {"node":1,"cluster":"ff","zone":"a","version":"1.0","durability":"any two of five",
                 "groups":[{"group":1,"role":"follower","term":3,"applied":4,"commit":4,
                 "recovering":{"current":"2/4","previous":"3/9"}},
                 {"group":2,"role":"\(role)","term":3,"applied":4,"commit":4},
                 {"group":1,"role":"\(role)","term":3,"applied":4,"commit":4}]}
                """
            let address = SocketAddress(host: "10.0.0.1", port: 9000)
            let table = StatusTable([
                NodeStatusResult(
                    address, .success(try #require(NodeStatus(json: Array(status.utf8)))))
            ])
            return table.lines.filter { $0.hasPrefix("WARNING") }
        }
        let recovering =
            "WARNING: group 1 on node 1 is recovering: its log reached 3/9 but now ends at 2/4"
        #expect(try lines("leader") == [recovering])
        let leaderless = try lines("follower")
        #expect(leaderless.first == recovering)
        #expect(leaderless.count == 3)
        #expect(
            leaderless.dropFirst().first?.hasPrefix(
                "WARNING: group 1 has no leader: start the nodes") == true)
        // Group 2 has lost nothing, and only waits for nodes.
        #expect(leaderless.last?.hasPrefix("WARNING: no leader in group 2: ") == true)
    }

    @Test(
        arguments: [
            // Addresses in the order of node IDs, as `holdfast init` writes them.
            ([4, nil, nil], [4, 7, 9], ["4", "7", "9"]),
            // Another order: the only unresponsive node must be the missing member.
            ([7, 4, nil], [4, 7, 9], ["7", "4", "9"]),
            // Two unresponsive nodes can't be told apart.
            ([7, nil, nil], [4, 7, 9], ["7", "-", "-"]),
            // An address that belongs to no node.
            ([4, 7, nil], [4, 7], ["4", "7", "-"]),
        ] as [([Int?], [Int], [String])])
    func `a node that is down is shown with its ID`(
        answering: [Int?], members: [Int], numbers: [String]
    ) throws {
        let table = StatusTable(
            try answering.enumerated().map { place, node in
                let address = SocketAddress(host: "10.0.0.1", port: 9000 + UInt16(place))
                guard let node else { return NodeStatusResult(address, .failure(.unreachable)) }
                let status = """
                    {"node":\(node),"cluster":"ff","zone":"a","version":"1.0","durability":"p",
                     "members":\(members)}
                    """
                return NodeStatusResult(
                    address, .success(try #require(NodeStatus(json: Array(status.utf8)))))
            })
        let named = table.lines.dropFirst().prefix(answering.count).map { line in
            String(line.prefix { $0 != " " })
        }
        #expect(named == numbers)
    }

    @Test func `the table shows every node, every group and the durability`() throws {
        func status(_ node: Int, _ role: String, applied: Int) -> String {
            """
            {"node":\(node),"cluster":"ff","zone":"a","version":"1.0","durability":"any two of five",
             "groups":[{"group":0,"role":"\(role)","term":3,"leader":1,"applied":\(applied),
             "commit":10}],"store":{"chunks":2,"sealedBytes":3000,"segments":1,"freeBytes":4000000}}
            """
        }
        func address(_ number: UInt16) -> SocketAddress {
            SocketAddress(host: "10.0.0.1", port: 9000 + number)
        }
        let table = StatusTable([
            NodeStatusResult(
                address(1),
                .success(
                    try #require(NodeStatus(json: Array(status(1, "leader", applied: 10).utf8))))),
            NodeStatusResult(
                address(2),
                .success(
                    try #require(NodeStatus(json: Array(status(2, "follower", applied: 8).utf8))))),
            NodeStatusResult(address(3), .failure(.unreachable)),
        ])
        #expect(table.health.isDegraded)
        #expect(
            table.lines == [
                "NODE  ADDRESS        ZONE  STATE  LEADS  BEHIND  CHUNKS  STORED  FREE",
                "1     10.0.0.1:9001  a     up     0      0       2       3.0 kB  4.0 MB",
                "2     10.0.0.1:9002  a     up     -      2       2       3.0 kB  4.0 MB",
                "-     10.0.0.1:9003  -     DOWN: unreachable",
                "",
                "GROUP  LEADER  TERM  APPLIED  COPIES",
                "0      1       3     8-10     2",
                "",
                "DEGRADED: 1 node down",
                "2 of 3 nodes responding, running 1.0",
            ])
    }

    @Test(arguments: [
        (0, 0, 0, false, "copies: none pending"), (0, 0, 0, true, "copies: being counted"),
        (
            7, 2, 0, true,
            "copies: 14 or more pending (80.0 MB), 4 chunks with a single copy, "
                + "oldest waiting 2 min, 40 s left"
        ),
        (
            0, 0, 3, false,
            "WARNING: 6 chunks have no known good copy: start the stores that are down"
        ),
    ])
    func `the table totals the pending copies`(
        pending: Int, single: Int, lost: Int, isCounting: Bool, line: String
    ) throws {
        let group = """
            "layout":1,"isCounting":\(isCounting),"chunksUnplaced":0,"copiesPending":\(pending),
            "bytesPending":\(pending == 0 ? 0 : 40_000_000),"chunksWithOneCopy":\(single),
            "chunksWithoutCopy":\(lost),"oldestSeconds":\(pending == 0 ? "null" : "120"),
            "bytesPerSecond":1000000
            """
        let status = """
            {"node":1,"cluster":"ff","zone":"a","version":"1.0","durability":"p",
             "repairs":[{"group":1,\(group)},{"group":2,\(group)}]}
            """
        let table = StatusTable([
            NodeStatusResult(
                SocketAddress(host: "10.0.0.1", port: 9000),
                .success(try #require(NodeStatus(json: Array(status.utf8)))))
        ])
        #expect(table.lines.contains(line), "\(table.lines)")
    }

    @Test func `pending copies are unknown for groups whose leaders don't respond`() throws {
        let status = """
            {"node":1,"cluster":"ff","zone":"a","version":"1.0","durability":"p",
             "groups":[{"group":0,"role":"leader","term":3,"applied":4,"commit":4},
             {"group":1,"role":"leader","term":3,"applied":4,"commit":4},
             {"group":2,"role":"follower","leader":5,"term":3,"applied":4,"commit":4}],
             "repairs":[{"group":1,"layout":1,"isCounting":false,"chunksUnplaced":0,"copiesPending":0,
             "bytesPending":0,"chunksWithOneCopy":0,"chunksWithoutCopy":0,"oldestSeconds":null,
             "bytesPerSecond":0}]}
            """
        let table = StatusTable([
            NodeStatusResult(
                SocketAddress(host: "10.0.0.1", port: 9000),
                .success(try #require(NodeStatus(json: Array(status.utf8))))),
            NodeStatusResult(SocketAddress(host: "10.0.0.2", port: 9000), .failure(.unreachable)),
        ])
        #expect(
            table.lines.contains(
                "copies: none pending unless 1 node stays down, unknown for group 2"))
        #expect(table.lines.contains("2      5       3     4        1"))
        #expect(!table.lines.contains { $0.contains("no leader") })
    }

    @Test func `a new leader is shown as still counting`() throws {
        let status = """
            {"node":1,"cluster":"ff","zone":"a","version":"1.0","durability":"p","repairs":[],
             "groups":[{"group":1,"role":"leader","term":3,"applied":4,"commit":4}]}
            """
        let table = StatusTable([
            NodeStatusResult(
                SocketAddress(host: "10.0.0.1", port: 9000),
                .success(try #require(NodeStatus(json: Array(status.utf8)))))
        ])
        #expect(table.lines.contains("copies: being counted"))
    }

    @Test func `the table warns about leaderless groups and shows differing roles and versions`()
        throws
    {
        func node(_ number: Int, _ version: String, _ rest: String) throws -> NodeStatusResult {
            let status = """
                {"node":\(number),"cluster":"ff","zone":"a","version":"\(version)","durability":"p",
                 \(rest)}
                """
            return NodeStatusResult(
                SocketAddress(host: "10.0.0.1", port: 9000 + UInt16(number)),
                .success(try #require(NodeStatus(json: Array(status.utf8)))))
        }
        let meta = """
            "groups":[{"group":1,"role":"follower","term":3,"applied":4,"commit":4},
            {"group":2,"role":"leader","term":3,"applied":4,"commit":4}]
            """
        let lines = StatusTable([
            try node(1, "1.0", meta), try node(2, "1.1", "\"roles\":[\"edge\"]"),
        ]).lines
        #expect(lines[0].hasSuffix("ROLES  VERSION"))
        #expect(lines[1].hasSuffix("meta   1.0") && lines[2].hasSuffix("edge   1.1"))
        #expect(lines.contains { $0.hasPrefix("WARNING: no leader in group 1: ") })
        #expect(lines.last == "2 of 2 nodes responding")
    }
}

import FileClient
import IORuntime
import Testing

struct CacheTableTests {
    @Test func `a cache node is up if any edge has heard from it`() throws {
        let results = try [(1, false, 10), (2, true, 75)].map { node, isUp, percent in
            let status = """
                {"node":\(node),"cluster":"ff","zone":"a","version":"1.0","durability":"p",
                 "caches":[{"node":6,"zone":"paris","role":"cache","isUp":\(isUp),
                   "hitPercent":\(percent),"memoryBytes":1,"diskBytes":2,"originBytes":3,
                   "diskUsedBytes":4,"diskLimitBytes":5}]}
                """
            return NodeStatusResult(
                SocketAddress(host: "10.0.0.\(node)", port: 9100),
                .success(try #require(NodeStatus(json: Array(status.utf8)))))
        }
        let lines = CacheTable(results).lines
        #expect(
            lines == [
                "CACHE    ZONE   STATE  HITS  MEMORY  DISK  MISSED  DISK USED",
                "cache 6  paris  up     75%   1 B     2 B   3 B     4 B of 5 B",
            ])
        #expect(StatusTable(results).lines.contains(lines[1]))
    }
}

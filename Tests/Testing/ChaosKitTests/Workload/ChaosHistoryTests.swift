import ChaosKit
import FileClient
import IORuntime
import Linearizability
import Primitives
import Testing

/// Tests of the checker for real clusters: it must report every violation, and nothing else.
@Suite struct ChaosHistoryTests {
    private typealias Step = (ObjectOperation.Action, FileAttempt.Result)

    private static let contents = FileContents(seed: 1)
    private static let first = FileContents.value(1, sizeBytes: 100)
    private static let second = FileContents.value(2, sizeBytes: 100)

    private static func put(_ value: UInt64, _ result: FileAttempt.Result = .served(.done)) -> Step
    {
        (.put(value, .none), result)
    }

    /// Returns whether a read may return `value` after the steps.
    private static func allows(_ steps: [Step], read value: UInt64?) -> Bool {
        PartitionReportTests.isLinearizable(steps + [(.get, .served(.read(value)))])
    }

    @Test func `what was acknowledged last must be read`() {
        let steps: [Step] = [Self.put(Self.first), Self.put(Self.second)]
        #expect(Self.allows(steps, read: Self.second))
        #expect(!Self.allows(steps, read: Self.first))
        #expect(!Self.allows(steps, read: nil))
        #expect(!Self.allows(steps, read: Self.contents.value(of: [1, 2, 3])))
    }

    @Test func `one flipped bit is foreign`() {
        var bytes = Self.contents.bytes(of: Self.first)
        #expect(Self.contents.value(of: bytes) == Self.first)
        bytes[99] ^= 0x80
        #expect(!Self.allows([Self.put(Self.first)], read: Self.contents.value(of: bytes)))
    }

    @Test func `a write of unknown outcome is optional, but earlier data must stay`() {
        let steps: [Step] = [Self.put(Self.first), Self.put(Self.second, .unknown)]
        #expect(Self.allows(steps, read: Self.first))
        #expect(Self.allows(steps, read: Self.second))
        #expect(!Self.allows(steps, read: nil))
    }

    @Test func `a write that was never sent must not be visible`() {
        let steps: [Step] = [Self.put(Self.first), Self.put(Self.second, .notSent)]
        #expect(Self.allows(steps, read: Self.first))
        #expect(!Self.allows(steps, read: Self.second))
    }

    @Test func `a deleted object must stay deleted`() {
        let steps: [Step] = [Self.put(Self.first), (.delete, .served(.done))]
        #expect(Self.allows(steps, read: nil))
        #expect(!Self.allows(steps, read: Self.first))
    }

    @Test func `an object that was never acknowledged may be missing`() {
        #expect(Self.allows([Self.put(Self.first, .unknown)], read: nil))
        #expect(Self.allows([Self.put(Self.first, .unknown)], read: Self.first))
    }

    @Test func `a read must reflect all writes acknowledged before it began`() {
        func allows(_ value: UInt64, _ time: Range<Int>) -> Bool {
            var history = ChaosHistory()
            history.entries = [
                PartitionReportTests.entry(.put(1, .none), .served(.done), 0..<1),
                PartitionReportTests.entry(.put(2, .none), .served(.done), 3..<4),
                PartitionReportTests.entry(.get, .served(.read(value)), time),
            ]
            return history.violations.isEmpty
        }
        #expect(allows(1, 2..<6) && allows(2, 2..<6))
        #expect(!allows(1, 5..<6))
    }

    @Test func `a seed and a size decide every byte`() {
        #expect(
            SeededContent(seed: 7, sizeBytes: 13).bytes
                == SeededContent(seed: 7, sizeBytes: 13).bytes)
        #expect(
            SeededContent(seed: 7, sizeBytes: 13).bytes
                != SeededContent(seed: 8, sizeBytes: 13).bytes)
        #expect(SeededContent(seed: 7, sizeBytes: 0).bytes == [])
    }

    @Test(arguments: ["", "export A=1", "HOLDFAST_KEY='x'", "export HOLDFAST_KEY='x'"])
    func `variables that init does not write are refused`(text: String) {
        #expect(ClusterVariables(text: text) == nil)
    }

    @Test func `variables are read as a shell reads them`() throws {
        let text = """
            export HOLDFAST_EDGES='http://127.0.0.1:9001,http://127.0.0.1:9002'
            export HOLDFAST_ADMIN='127.0.0.1:9101,127.0.0.1:9102'
            export HOLDFAST_KEY='KEY'
            export HOLDFAST_SECRET='s=e"c'\\''ret'

            """
        let variables = try #require(ClusterVariables(text: text))
        #expect(
            variables.edges.map(\.description) == [
                "http://127.0.0.1:9001", "http://127.0.0.1:9002",
            ])
        #expect(variables.adminAddresses.map(\.port) == [9101, 9102])
        #expect(variables.secret == "s=e\"c'ret")
    }

    @Test func `the cluster's startup doesn't count as time without a write`() {
        var history = ChaosHistory()
        history.entries = [PartitionReportTests.entry(.put(1, .none), .served(.done), 50..<53)]
        #expect(history.longestWriteGap == .milliseconds(3))
    }
}

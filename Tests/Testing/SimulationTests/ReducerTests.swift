import Testing
import Workloads

@Suite struct ReducerTests {
    @Test(arguments: [[], [0], [99], [3, 41, 42, 97]])
    func `only the elements that a failure needs are kept`(needed: [Int]) async {
        var reducer = Reducer(maxRuns: 100)
        let kept = await reducer.reduce(Array(0..<100)) { needed.allSatisfy($0.contains) }
        #expect(kept == needed)
        #expect(reducer.remainingRuns > 0)
    }

    @Test func `an element goes once the one that needed it has gone`() async {
        var reducer = Reducer(maxRuns: 100)
        let kept = await reducer.reduce([1, 2, 3]) {
            $0.contains(2) && ($0.contains(3) || !$0.contains(1))
        }
        #expect(kept == [2])
    }

    @Test func `the result still fails when the runs are used up`() async {
        var (reducer, runCount) = (Reducer(maxRuns: 3), 0)
        let kept = await reducer.reduce(Array(0..<100)) { candidate in
            runCount += 1
            return candidate.contains(7)
        }
        #expect(kept == Array(0..<50))
        #expect(runCount == 3)
    }
}

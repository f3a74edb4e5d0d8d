import DriveAccess
import Testing

@Suite struct FairQueueTests {
    @Test func `a client that fills the queue gives way to others, who are served in turn`() {
        var queue = FairQueue<String, String>(maxCount: 4)
        let dropped = ["a1", "a2", "a3", "a4", "a5", "b1", "c1", "b2"].compactMap {
            queue.append($0, of: String($0.prefix(1)))
        }
        #expect(dropped == ["a5", "a4", "a3", "b2"])
        #expect((0..<5).compactMap { _ in queue.popFirst() } == ["a1", "b1", "c1", "a2"])
    }
}

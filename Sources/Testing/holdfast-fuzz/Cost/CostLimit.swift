import CFuzzing
import Primitives
import RequestSamples

/// What a request may cost the nodes. Times are for a machine on which `calibrate` takes
/// `referenceTime`, and grow on a slower one.
enum CostLimit {
    private static let fixedTime: Duration = .milliseconds(40)
    /// The time for each byte of the request and its response.
    private static let timePerByte: Duration = .microseconds(1)
    /// Each item of an accepted batch may be a command of its own.
    static let timePerItem: Duration = .microseconds(500)
    static let timePerFormFile: Duration = .milliseconds(4)
    static let maxItemCount = 1_000
    /// The share of a processor that the nodes may use while a request waits.
    private static let idleLoad = 0.05
    private static let fixedBytes = 16 << 20
    private static let bytesPerRequestByte = 32
    private static let referenceTime: Duration = .milliseconds(6)

    /// Returns what is wrong with a reply, if anything.
    ///
    /// - Parameter storedBytes: The size of an earlier request whose content this one may read.
    static func violation(by reply: SampleReply, timeForItems: Duration, storedBytes: Int)
        -> String?
    {
        if let defect = reply.defect { return defect }
        let bytes = reply.requestBytes + storedBytes
        let memory = Self.fixedBytes + Self.bytesPerRequestByte * bytes
        if reply.peakBytes > memory { return "more than \(memory >> 20) MiB" }
        var time = Self.fixedTime + reply.virtualTime * Self.idleLoad
        time += Self.timePerByte * (bytes + reply.responseBytes) + timeForItems
        guard reply.processorTime > time else { return nil }
        // A processor's speed changes with the load on its neighbors, so it is measured now.
        time = time * max(1, Self.calibrate() / Self.referenceTime)
        return reply.processorTime > time ? "more than \(Int(time / .milliseconds(1))) ms" : nil
    }

    /// Returns the processor time of some work that doesn't depend on Holdfast's code.
    static func calibrate() -> Duration {
        let start = holdfast_fuzz_thread_nanoseconds()
        let text = String(repeating: "É", count: 100)
        let texts = Set((0..<500).map { "\(text)\($0)".lowercased() })
        invariant(texts.count == 500, "the texts differ")
        return .nanoseconds(holdfast_fuzz_thread_nanoseconds() - start)
    }
}

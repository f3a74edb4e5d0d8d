/// Parses the start lines and headers of successive messages. Requests and responses differ only in
/// their start line, and in what their headers then mean.
struct HeadParser<StartLine: Sendable>: Sendable {
    enum Step {
        case needMore
        /// The head ends at this offset. The next `step` begins another message.
        case complete(StartLine, HeadScanner, end: Int)
        case refused(HTTPRefusal)
    }

    private let limits: HeadLimits
    private var scan = HeadScanner(hasStartLine: true)
    private var line: StartLine?

    init(limits: HeadLimits) { self.limits = limits }

    /// Continues parsing. `bytes` must start where the previous message ended.
    ///
    /// - Parameter missing: The refusal for a head without a start line.
    mutating func step(
        _ bytes: UnsafeRawBufferPointer, missing: HTTPRefusal,
        parse: (UnsafeRawBufferPointer, Range<Int>) -> Result<StartLine, HTTPRefusal>
    ) -> Step {
        while true {
            let step = self.scan.step(
                bytes, startLineBytes: self.limits.startLineBytes,
                headBytes: self.limits.headBytes, headerCount: self.limits.headerCount)
            switch step {
            case .needMore: return .needMore
            case .refused(let refusal): return .refused(refusal)
            case .startLine(let range):
                switch parse(bytes, range) {
                case .success(let line): self.line = line
                case .failure(let refusal): return .refused(refusal)
                }
            case .complete(let end):
                guard let line = self.line.take() else { return .refused(missing) }
                let scan = self.scan
                self.scan = HeadScanner(hasStartLine: true)
                return .complete(line, scan, end: end)
            }
        }
    }
}

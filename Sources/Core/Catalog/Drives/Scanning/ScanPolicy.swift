import Primitives
import Wire

/// How a drive's files are scanned.
@Wire public struct ScanPolicy: WireMessage, Equatable {
    public var isOn = true
    /// Whether users' own uploads are treated like strangers'.
    public var isStrict = false
    /// The number of requests to scan everything again. Verdicts of another generation are due.
    public var generation: UInt64 = 0

    /// Returns whether content may be read. This is the only rule.
    ///
    /// Turning scanning off releases nothing that is infected. It does end the wait of everything
    /// else, for which no verdict would ever come.
    public func mayRead(_ verdict: ScanVerdict, isFromStranger: Bool) -> Bool {
        switch verdict {
        case .clean, .released: true
        case .infected: false
        case .pending, .notScanned: !self.isOn || !(isFromStranger || self.isStrict)
        }
    }
}

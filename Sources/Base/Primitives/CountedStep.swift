internal import CHooks

/// A costly step that the simulator counts, so that a test can bound it without a clock.
public enum CountedStep: UInt32, Sendable {
    /// A file or folder is decoded, from its row or from a message.
    case itemDecoding = 3000

    /// Counts the step. It does nothing outside the simulator.
    public func count() { _ = holdfast_hook_is_on(self.rawValue) }
}

import IORuntime
import Synchronization

/// The results of an operator's command, as text or JSON. See `ops/reference/automation.md`.
///
/// With `--json`, only results reach standard output: `OutputLine` sends its sentences to standard
/// error, and `ErrorLine` writes objects with an `ErrorCode`.
enum Results {
    private struct State {
        var isJSON = false
        var hasResult = false
        var hasError = false
        var isOutputClosed = false
    }

    private static let state = Mutex(State())

    static var isJSON: Bool { Self.state.withLock { $0.isJSON } }

    static func begin(isJSON: Bool) { Self.state.withLock { $0.isJSON = isJSON } }

    /// Prints one result in the chosen form. The caller escapes text that users control.
    static func write(_ text: String, json object: JSONLine.Object) {
        Self.send(Self.isJSON ? JSONLine.text(object) : text + "\n")
    }

    /// With `--json`, prints a result that the command otherwise describes in several sentences.
    static func write(json object: JSONLine.Object) {
        if Self.isJSON { Self.send(JSONLine.text(object)) }
    }

    /// Declares that the results are a list, so that an empty one prints nothing.
    static func beginList() { Self.state.withLock { $0.hasResult = true } }

    /// Ends a successful command, and returns its exit status. A result that couldn't be written
    /// is a failure, since it may be the only copy of a secret.
    static func end() -> Int32 {
        if !Self.state.withLock({ $0.hasResult }) { Self.write(json: ["ok": true]) }
        let isClosed = Self.state.withLock { $0.isOutputClosed }
        return isClosed ? ExitStatus.failure : ExitStatus.success
    }

    static func noteError() { Self.state.withLock { $0.hasError = true } }

    /// Adds an error if a command has failed without one, as a check does, and returns `status`.
    static func explaining(_ status: Int32) -> Int32 {
        let isUnexplained = Self.state.withLock { $0.isJSON && !$0.hasError }
        if status != ExitStatus.success, isUnexplained {
            ErrorLine.write("see the results", code: ErrorCode.of(status: status))
        }
        return status
    }

    private static func send(_ text: String) {
        let isWritten = Terminal.write(text, to: .output)
        Self.state.withLock { state in
            state.hasResult = true
            if !isWritten { state.isOutputClosed = true }
        }
    }
}

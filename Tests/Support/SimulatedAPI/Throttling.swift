import APITesting
import Formats
import HTTPSyntax
import IORuntime
import Primitives
import TestSupport
import Testing

/// Guesses until the status is 429, which must take at least five guesses. Returns `Retry-After`.
@discardableResult
package func expectThrottling(_ guess: (Int) async throws -> APIResponse) async throws -> Duration {
    for count in 0..<15 {
        let response = try await guess(count)
        guard response.status == .tooManyRequests else { continue }
        let seconds = Int(response.requiredHeader("retry-after")) ?? 0
        expectTrue(count >= 5 && (1...300).contains(seconds), "\(count) guesses, \(seconds) s")
        return .seconds(seconds)
    }
    Issue.record("guesses aren't throttled")
    return .zero
}

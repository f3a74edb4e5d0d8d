import Catalog
import Primitives
import Synchronization

/// The files that an edge is decoding or has just decoded, so that many requests cause one decode.
final class ThumbnailAttempts: Sendable {
    struct Content: Hashable {
        let drive: BucketName
        let manifest: ManifestID
    }

    enum Stage {
        case running
        /// The result was submitted, or there was none to submit.
        case finished
        /// The process worked for long, and then timed out or was killed.
        case failed

        /// A finished attempt outlasts the requests that waited for it.
        fileprivate var lifetime: Duration { .seconds(self == .finished ? 60 : 600) }
    }

    /// The number of attempts at which those that have ended are forgotten.
    private static let maxCount = 10_000

    private let attempts = Mutex<[Content: (stage: Stage, expires: Instant)]>([:])

    func stage(of content: Content, at now: Instant) -> Stage? {
        self.attempts.withLock { $0[content].flatMap { now < $0.expires ? $0.stage : nil } }
    }

    /// Begins an attempt, or returns `false` if there is one.
    func begin(_ content: Content, at now: Instant) -> Bool {
        self.attempts.withLock { attempts in
            if let other = attempts[content], now < other.expires { return false }
            if attempts.count >= Self.maxCount {
                attempts = attempts.filter { $0.value.stage == .running }
            }
            attempts[content] = (.running, now + Stage.running.lifetime)
            return true
        }
    }

    /// - Parameter stage: `nil` if the next request should try again.
    func end(_ content: Content, as stage: Stage?, at now: Instant) {
        self.attempts.withLock { $0[content] = stage.map { ($0, now + $0.lifetime) } }
    }
}

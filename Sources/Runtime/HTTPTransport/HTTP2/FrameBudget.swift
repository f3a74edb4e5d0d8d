import Primitives

/// Detects floods of frames that achieve nothing, such as PING, SETTINGS, empty DATA, tiny window
/// updates and requests that are reset.
///
/// It is a token bucket. Frames and decompressed headers take tokens, and responses, body bytes and
/// time return them.
struct FrameBudget {
    private static let maxTokens = 5_000
    private static let tokensPerSecond = 100
    private static let tokensPerResponse = 8
    private static let bodyBytesPerToken = 128
    private static let headBytesPerToken = 2_048

    private var tokens = Self.maxTokens
    private var refilled: Instant

    init(now: Instant) {
        self.refilled = now
    }

    mutating func frameReceived() { self.tokens -= 1 }
    mutating func responseBegan() { self.add(Self.tokensPerResponse) }
    mutating func bodyMoved(_ count: Int) { self.add(count / Self.bodyBytesPerToken) }

    /// Charges for a head that has grown. Returns false if it is large and the tokens are used up.
    mutating func headGrew(fromBytes old: Int, toBytes new: Int) -> Bool {
        let cost = new / Self.headBytesPerToken - old / Self.headBytesPerToken
        self.tokens -= cost
        return cost == 0 || self.tokens >= 0
    }

    mutating func isExhausted(at now: Instant) -> Bool {
        let seconds = Int((now - self.refilled).components.seconds)
        self.refilled = self.refilled + .seconds(seconds)
        self.add(seconds * Self.tokensPerSecond)
        return self.tokens < 0
    }

    private mutating func add(_ count: Int) {
        self.tokens = min(Self.maxTokens, self.tokens + count)
    }
}

import Primitives
import Wire

/// How much each client has used lately: a leaky bucket for each, which all edges fill together.
///
/// An edge adds what it serves at once, and tells the others four times a second of clients that use a fair part of their
/// rate. So a client that goes to five edges gets little more than one that goes to one.
package struct RateLimiter: Sendable {
    private struct Level: Sendable {
        var amount = 0.0
        var time: Instant
    }

    /// What a client may use at once, in seconds of its rate.
    static let burstSeconds = 2.0
    /// Levels remembered together. If there are more, those that are nearly empty are forgotten.
    private static let most = 100_000
    /// Levels below this part of the burst may be forgotten.
    private static let quietPart = 0.25
    /// How often edges tell each other.
    static let newsPeriod: Duration = .milliseconds(250)
    /// Others need not hear of clients that use less than this part of their rate. Ten edges may each leave it out.
    private static let untoldPart = 0.04

    let perSecond: Double
    private var levels: [UInt64: Level] = [:]
    /// What clients have used since the last news.
    private var untold: [UInt64: Double] = [:]

    package init(perSecond: Double) { self.perSecond = perSecond }

    private var burst: Double { self.perSecond * Self.burstSeconds }

    /// Adds what a client uses. Returns how long it must wait before it may use more; nil: it need not.
    package mutating func add(_ amount: Double, to client: UInt64, at now: Instant) -> Duration? {
        let wait = self.wait(of: client, at: now)
        self.update(client, now) { $0.amount += amount }
        self.untold[client, default: 0] += amount
        return wait
    }

    /// How long a client must wait; nil: it may go on.
    package mutating func wait(of client: UInt64, at now: Instant) -> Duration? {
        let level = self.level(of: client, at: now)
        guard level > self.burst else { return nil }
        return .milliseconds(Int64((level - self.burst) / self.perSecond * 1_000) + 1)
    }

    func level(of client: UInt64, at now: Instant) -> Double {
        guard let level = self.levels[client] else { return 0 }
        return max(0, level.amount - self.perSecond * (now - level.time).seconds)
    }

    private mutating func update(_ client: UInt64, _ now: Instant, _ change: (inout Level) -> Void)
    {
        if self.levels.count >= Self.most { self.forgetQuiet(at: now) }
        var level = self.levels[client] ?? Level(time: now)
        level.amount = self.level(of: client, at: now)
        level.time = now
        change(&level)
        self.levels[client] = level
    }

    private mutating func forgetQuiet(at now: Instant) {
        let quiet = self.burst * Self.quietPart
        for (client, _) in self.levels where self.level(of: client, at: now) < quiet {
            self.levels[client] = nil
        }
        if self.levels.count >= Self.most { self.levels = [:] }
    }

    /// What the other edges should hear. To be called once in each `newsPeriod`.
    package mutating func takeNews() -> [UseNews.Entry] {
        let quiet = self.perSecond * Self.newsPeriod.seconds * Self.untoldPart
        var news = self.untold.filter { $0.value >= quiet }
        self.untold = [:]
        if news.count > UseNews.maxEntries {
            let most = news.sorted { $0.value > $1.value }.prefix(UseNews.maxEntries)
            news = Dictionary(uniqueKeysWithValues: most.map { ($0.key, $0.value) })
        }
        return news.map { .init(client: $0.key, amount: UInt64($0.value.rounded(.up))) }
    }

    /// Another edge has served a client.
    package mutating func heard(_ entry: UseNews.Entry, at now: Instant) {
        self.update(entry.client, now) { $0.amount += Double(entry.amount) }
    }
}

/// What one edge tells the others of clients that use much.
package struct UseNews: WireMessage, Equatable {
    package struct Entry: Equatable, Sendable {
        /// The hash of an address or a session.
        package let client: UInt64
        package let amount: UInt64

        package init(client: UInt64, amount: UInt64) {
            self.client = client
            self.amount = amount
        }
    }

    static let maxEntries = 1_000

    package let requests: [Entry]
    package let bytes: [Entry]

    package init(requests: [Entry], bytes: [Entry]) {
        self.requests = requests
        self.bytes = bytes
    }

    package func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(1))
        for entries in [self.requests, self.bytes] {
            writer.writeArray(entries) {
                $0.write($1.client)
                $0.write($1.amount)
            }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let version = try reader.read(UInt8.self)
        guard version == 1 else { throw .unknownVersion(Int(version)) }
        self.init(requests: try Self.entries(&reader), bytes: try Self.entries(&reader))
    }

    private static func entries(_ reader: inout ByteReader) throws(FormatError) -> [Entry] {
        try reader.readArray(field: "clients", limit: Self.maxEntries) {
            (reader) throws(FormatError) in
            Entry(client: try reader.read(), amount: try reader.read())
        }
    }
}

extension Duration {
    fileprivate var seconds: Double { Double(self.wholeNanoseconds) / 1e9 }
}

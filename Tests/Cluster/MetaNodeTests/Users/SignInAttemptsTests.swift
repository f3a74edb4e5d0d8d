import Catalog
import MetaNode
import Primitives
import TestSupport
import Testing

@Suite struct SignInAttemptsTests {
    private static let ada = UserName("ada")

    private func at(_ seconds: Int64) -> Instant { Instant(nanoseconds: 0) + .seconds(seconds) }

    @Test func `each wrong password after the fifth waits twice as long, and the wait ends`() throws
    {
        let ada = try #require(Self.ada)
        var attempts = SignInAttempts()
        for _ in 0..<5 {
            expectNil(attempts.wait(for: ada, at: "1", now: self.at(0)))
            attempts.failed(for: ada, at: "1", now: self.at(0))
        }
        expectEqual(attempts.wait(for: ada, at: "1", now: self.at(0)), .seconds(1))
        expectNil(attempts.wait(for: ada, at: "1", now: self.at(1)))
        attempts.failed(for: ada, at: "1", now: self.at(1))
        expectEqual(attempts.wait(for: ada, at: "1", now: self.at(1)), .seconds(2))
        // Failures elsewhere don't delay a user's own address.
        expectNil(attempts.wait(for: ada, at: "2", now: self.at(1)))
        attempts.succeeded(for: ada, at: "1", now: self.at(1))
        expectNil(attempts.wait(for: ada, at: "1", now: self.at(1)))
    }

    @Test func `guesses from many addresses are slowed, but not where the user has signed in`()
        throws
    {
        let ada = try #require(Self.ada)
        var attempts = SignInAttempts()
        attempts.succeeded(for: ada, at: "home", now: self.at(0))
        for number in 0..<60 { attempts.failed(for: ada, at: "\(number)", now: self.at(0)) }
        #expect(attempts.wait(for: ada, at: "new", now: self.at(0)) != nil)
        expectNil(attempts.wait(for: ada, at: "home", now: self.at(0)))
        expectNil(attempts.wait(for: ada, at: "new", now: self.at(3_700)))
    }

    @Test func `one persistent stranger doesn't delay the user at a new address`() throws {
        let ada = try #require(Self.ada)
        var attempts = SignInAttempts()
        for round in 0..<Int64(100) {
            let now = self.at(round * 300)
            expectNil(attempts.begin(for: ada, at: "stranger", now: now))
            expectNil(attempts.wait(for: ada, at: "new", now: now))
        }
    }

    @Test func `concurrent guesses are counted before their results are known`() throws {
        let ada = try #require(Self.ada)
        var attempts = SignInAttempts()
        let waits = (0..<20).map { _ in attempts.begin(for: ada, at: "1", now: self.at(0)) }
        expectEqual(waits.filter { $0 == nil }.count, 5)
        // The first was correct, or got no answer.
        attempts.forgive(ada, at: "1", now: self.at(0))
        expectNil(attempts.begin(for: ada, at: "1", now: self.at(0)))
        #expect(attempts.begin(for: ada, at: "1", now: self.at(0)) != nil)
    }

    @Test(arguments: [(20, "192.0.2.", ""), (200, "2001:db8:1:", "::1")])
    func `networks that keep guessing delay each other, but not a new address`(
        count: Int, prefix: String, suffix: String
    ) throws {
        let ada = try #require(Self.ada)
        var (attempts, guesses) = (SignInAttempts(), 0)
        for minute in stride(from: Int64(0), to: 180, by: 4) {
            let now = self.at(minute * 60)
            guesses += (0..<count).count {
                attempts.begin(for: ada, at: "\(prefix)\($0)\(suffix)", now: now) == nil
            }
            expectNil(attempts.wait(for: ada, at: "new", now: now))
        }
        #expect(guesses < 3 * 55)
    }

    @Test func `another user's sign-ins don't push out a known address`() throws {
        let (ada, eve) = (try #require(Self.ada), try #require(UserName("eve")))
        var attempts = SignInAttempts(maxKnown: 10)
        attempts.succeeded(for: ada, at: "home", now: self.at(0))
        for number in 0..<60 {
            attempts.succeeded(for: eve, at: "\(number)", now: self.at(0))
            attempts.failed(for: ada, at: "\(number)", now: self.at(0))
        }
        expectNil(attempts.wait(for: ada, at: "home", now: self.at(0)))
    }

    @Test func `ten guessing networks don't delay a user who has mistyped`() throws {
        let ada = try #require(Self.ada)
        var attempts = SignInAttempts()
        for number in 0..<100 { attempts.failed(for: ada, at: "\(number / 10)", now: self.at(0)) }
        for _ in 0..<2 { expectNil(attempts.begin(for: ada, at: "new", now: self.at(0))) }
    }
}

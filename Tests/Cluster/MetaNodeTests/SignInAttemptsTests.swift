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
        attempts.succeeded(for: ada, at: "1")
        expectNil(attempts.wait(for: ada, at: "1", now: self.at(1)))
    }

    @Test func `guesses from many addresses are slowed, but not where the user has signed in`()
        throws
    {
        let ada = try #require(Self.ada)
        var attempts = SignInAttempts()
        attempts.succeeded(for: ada, at: "home")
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
        attempts.forgive(ada, at: "1")
        expectNil(attempts.begin(for: ada, at: "1", now: self.at(0)))
        #expect(attempts.begin(for: ada, at: "1", now: self.at(0)) != nil)
    }
}

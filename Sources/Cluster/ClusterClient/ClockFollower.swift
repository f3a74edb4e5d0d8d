import IORuntime
import PeerTransport
import Primitives
import Wire

/// Polls the voters' clocks on a node that is not a member of group 0. Members get the same
/// readings from heartbeats.
package struct ClockFollower: Sendable {
    package static let period: Duration = .seconds(2)
    /// The period while the offset is unknown, because the node isn't ready until then.
    private static let retryPeriod: Duration = .milliseconds(250)
    private static let callTimeout: Duration = .seconds(1)

    private let clock: ClockView
    /// Returns the current voters, or none if heartbeats supply the readings.
    private let voters: @Sendable () -> [NodeID]
    private let environment: any Environment
    private let loop: any EventLoop
    private let peers: any Peers

    package init(
        _ clock: ClockView, environment: any Environment, loop: any EventLoop,
        peers: any Peers, voters: @escaping @Sendable () -> [NodeID]
    ) {
        self.clock = clock
        self.voters = voters
        self.environment = environment
        self.loop = loop
        self.peers = peers
    }

    /// Polls every `period` until cancelled.
    package func run() async {
        while true {
            await self.poll()
            let pause = self.clock.verdict.offset == nil ? Self.retryPeriod : Self.period
            do { try await self.loop.sleep(for: pause) } catch { return }
        }
    }

    /// Queries all voters concurrently, ignoring those that fail.
    package func poll() async {
        let voters = self.voters()
        guard !voters.isEmpty else { return }
        self.clock.setVoters(voters)
        await withTaskGroup(of: Void.self) { group in
            for voter in voters { group.addTask { await self.ask(voter) } }
        }
    }

    private func ask(_ voter: NodeID) async {
        let asked = self.environment.now
        let answer = await self.peers.ask(
            voter, PeerRequest(kind: MetaCallKind.clock, head: []), for: ClockResponse.self,
            deadline: asked + Self.callTimeout)
        guard let answer else { return }
        let answered = self.environment.now
        self.clock.heard(from: voter, wall: answer.wall, roundTrip: answered - asked, at: answered)
    }
}

/// A meta node's wall clock reading.
@Wire package struct ClockResponse: WireMessage, Equatable {
    package let wall: Timestamp
}

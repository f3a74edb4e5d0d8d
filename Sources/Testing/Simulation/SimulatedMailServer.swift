import IORuntime
import Mail
import Primitives
import Synchronization

/// The mail server of a simulated cluster, which stands in for libcurl.
package final class SimulatedMailServer: Sendable {
    package struct Received: Sendable {
        package let message: MailMessage
        package let server: MailServer
        package let time: Instant
    }

    package enum Behavior: Sendable {
        case accept
        case fail(MailError)
        /// Accepts the message, but the sender never learns of it.
        case acceptAndHang
    }

    private struct State {
        var received: [Received] = []
        var behaviors: [String: Behavior] = [:]
    }

    private let state = Mutex(State())

    package var received: [Received] { self.state.withLock { $0.received } }

    /// Sets what happens to the messages for one recipient, or for all others.
    package func set(_ behavior: Behavior, for recipient: String = "") {
        self.state.withLock { $0.behaviors[recipient] = behavior }
    }

    struct Transport: MailTransport {
        let server: SimulatedMailServer
        let loop: any EventLoop

        func send(_ message: MailMessage, to server: MailServer, timeout: Duration)
            async throws(MailError)
        {
            let behavior = self.server.state.withLock {
                $0.behaviors["\(message.recipient)"] ?? $0.behaviors[""] ?? .accept
            }
            if case .fail(let error) = behavior { throw error }
            let received = Received(message: message, server: server, time: self.loop.now)
            self.server.state.withLock { $0.received.append(received) }
            guard case .acceptAndHang = behavior else { return }
            do { try await self.loop.sleep(for: timeout) } catch {}
            throw .timedOut
        }
    }
}

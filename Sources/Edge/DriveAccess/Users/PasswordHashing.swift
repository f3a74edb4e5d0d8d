import Catalog
import Cryptography
import IORuntime
import Primitives
import Synchronization

/// Hashes passwords, one at a time. Strangers can ask for it, and each hash takes 32 MiB and a tenth of a second. So a
/// flood of wrong passwords doesn't hold up other work. Clients take turns, so it doesn't hold up their sign-ins
/// either.
package final class PasswordHashing: Sendable {
    private struct State {
        var isBusy = false
        /// Each is told whether it may hash.
        var waiting = FairQueue<ClientNetwork, UnsafeContinuation<Bool, Never>>(
            maxCount: PasswordHashing.maxWaiting)
    }

    /// The last one waits about three seconds.
    private static let maxWaiting = 32
    private static let saltBytes = 16

    private let environment: any Environment
    private let state = Mutex(State())

    package init(_ environment: any Environment) { self.environment = environment }

    /// 32 characters, so each has five bits. None looks like another one, and none means something to a command line.
    private static let passwordCharacters = Array("abcdefghijkmnpqrstuvwxyz23456789")
    private static let passwordLength = 20

    /// A password that nobody had to think of.
    package func makePassword() -> String {
        String(
            self.environment.randomBytes(Self.passwordLength).map {
                Self.passwordCharacters[Int($0) % Self.passwordCharacters.count]
            })
    }

    /// The record of a new password. Nil if too many others are waiting.
    ///
    /// - Parameter address: The client's, or `nil` for the operator.
    package func record(of password: String, from address: String?) async -> PasswordRecord? {
        let salt = self.environment.randomBytes(Self.saltBytes)
        let cost = PasswordRecord.newCostBits
        return await self.key(of: password, salt: salt, costBits: cost, from: address).map {
            PasswordRecord(salt: salt, costBits: cost, sha256: SHA256.hash($0))
        }
    }

    /// What scrypt makes of a password. Nil if too many others are waiting.
    package func key(of password: String, salt: [UInt8], costBits: UInt8, from address: String?)
        async -> [UInt8]?
    {
        guard await self.begin(ClientNetwork(address ?? "")) else { return nil }
        defer { self.end() }
        let cost = Scrypt.Cost(costBits: costBits, blockSize: 8, parallelism: 1)
        return await self.environment.blocking(.compute) {
            Scrypt.derive(password: Array(password.utf8), salt: salt, cost: cost)
        }
    }

    private func begin(_ client: ClientNetwork) async -> Bool {
        await withUnsafeContinuation { (continuation: UnsafeContinuation<Bool, Never>) in
            let (isFirst, dropped) = self.state.withLock {
                state -> (Bool, UnsafeContinuation<Bool, Never>?) in
                defer { state.isBusy = true }
                guard state.isBusy else { return (true, nil) }
                return (false, state.waiting.append(continuation, of: client))
            }
            if isFirst { continuation.resume(returning: true) }
            dropped?.resume(returning: false)
        }
    }

    private func end() {
        let next = self.state.withLock { state -> UnsafeContinuation<Bool, Never>? in
            if let next = state.waiting.popFirst() { return next }
            state.isBusy = false
            return nil
        }
        next?.resume(returning: true)
    }
}

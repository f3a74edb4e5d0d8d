import Catalog
import Cryptography
import IORuntime
import Primitives
import Synchronization

/// Hashes passwords one at a time.
///
/// Unauthenticated clients can trigger hashing, and each hash takes 32 MiB and about 100 ms.
/// Running one at a time keeps a flood of wrong passwords from delaying other work, and round-robin
/// scheduling keeps it from delaying other clients' sign-ins.
package final class PasswordHashing: Sendable {
    private struct State {
        var isBusy = false
        /// Each waiter is resumed with whether it may proceed.
        var waiting = FairQueue<ClientNetwork, UnsafeContinuation<Bool, Never>>(
            maxCount: PasswordHashing.maxWaiting)
    }

    /// The queue's length. The last waiter waits about three seconds.
    private static let maxWaiting = 32
    private static let saltBytes = 16

    private let environment: any Environment
    private let state = Mutex(State())

    package init(_ environment: any Environment) { self.environment = environment }

    /// 32 characters, worth five bits each. None is easily confused with another or special to a
    /// shell.
    private static let passwordCharacters = Array("abcdefghijkmnpqrstuvwxyz23456789")
    private static let passwordLength = 20

    /// Returns a random password with 100 bits of entropy.
    package func generatePassword() -> String {
        String(
            self.environment.randomBytes(Self.passwordLength).map {
                Self.passwordCharacters[Int($0) % Self.passwordCharacters.count]
            })
    }

    /// Returns the record for a new password, or `nil` if the queue is full.
    ///
    /// - Parameter address: The client's address, or `nil` for the operator.
    package func record(of password: String, from address: String?) async -> PasswordRecord? {
        let salt = self.environment.randomBytes(Self.saltBytes)
        let cost = PasswordRecord.newCostBits
        return await self.key(of: password, salt: salt, costBits: cost, from: address).map {
            PasswordRecord(salt: salt, costBits: cost, sha256: SHA256.hash($0))
        }
    }

    /// Returns a password's scrypt output, or `nil` if the queue is full.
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

import Catalog
import ClusterClient
import Cryptography
import IORuntime
import Primitives

/// Two-factor authentication with an authenticator app (TOTP).
extension Accounts {
    /// Returns a new secret. It isn't stored until `setTwoFactor` confirms it with a code.
    package func proposeTwoFactor() -> [UInt8] {
        self.environment.randomBytes(TOTP.secretBytes)
    }

    package func hasTwoFactor(_ user: UserName) async throws -> Bool {
        try await self.find(TwoFactorQuery(of: user)) != nil
    }

    /// Turns on two-factor authentication, and returns single-use recovery codes.
    ///
    /// - Parameter code: A current code, which proves that the user's app has the secret.
    /// - Throws: `.wrongCode` if the code doesn't match.
    package func setTwoFactor(
        _ secret: [UInt8], code: String, of user: UserName
    ) async throws -> [String] {
        let now = self.cluster.clock.time
        guard secret.count == TOTP.secretBytes,
            let step = TOTP(secret: secret).step(of: code, at: now)
        else { throw AccountError.wrongCode }
        let recovery = (0..<Self.recoveryCodes).map { _ in
            Base32.encode(self.environment.randomBytes(Self.recoveryCodeBytes)).lowercased()
        }
        // A secret is stored wrapped by the master key. If that key is rotated in between, the
        // command answers `.wrongMasterKey`, and the secret must be wrapped again.
        for _ in 0..<Self.wrappingAttempts {
            let made = try await self.cluster.generate(
                .existing(.twoFactor(user), secret: secret), deadline: self.deadline)
            // `lastStep` marks the confirming code as used, so that it can't also sign in.
            let factor = TwoFactor(
                wrappedSecret: made.wrapped, recoveryCodes: recovery.map { TokenHash(of: $0) },
                lastStep: step)
            let set = SetTwoFactor(factor, of: user)
            let events = self.events(
                .twoFactorChanged, name: user.text, [.twoFactor: "on"], in: [user.drive])
            switch try await self.submit(set, recording: events, on: .twoFactorSet) {
            case .twoFactorSet: return recovery
            case .noSuchUser: throw AccountError.noSuchUser(user)
            case .wrongMasterKey: continue
            case .limitReached: throw AccountError.masterKeyRotating
            }
        }
        throw AccountError.masterKeyRotating
    }

    private static let recoveryCodes = 10
    /// 80 bits, which is too many to guess.
    private static let recoveryCodeBytes = 10

    /// Turns off two-factor authentication, also for a user who has lost their authenticator.
    ///
    /// - Throws: `.noSuchUser`.
    package func removeTwoFactor(of user: UserName) async throws {
        try await self.requireUser(user)
        try await self.audit(
            .twoFactorChanged, name: user.text, [.twoFactor: "off"], in: [user.drive])
        let set = SetTwoFactor(nil, of: user)
        guard try await self.submit(set) == .twoFactorSet else {
            throw AccountError.noSuchUser(user)
        }
    }
}

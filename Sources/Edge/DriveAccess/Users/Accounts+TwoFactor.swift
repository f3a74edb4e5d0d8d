import Catalog
import ClusterClient
import Cryptography
import IORuntime
import Primitives

/// Codes from an app, which users need besides their passwords if they want to.
extension Accounts {
    /// A secret for the user's app. Nothing keeps it until the user has shown a code.
    package func proposeTwoFactor() -> [UInt8] {
        self.environment.randomBytes(TOTP.secretBytes)
    }

    package func hasTwoFactor(
        _ user: UserName, deadline: Instant
    ) async throws(AccountError) -> Bool {
        try await self.ask { () async throws(ClusterError) in
            try await self.cluster.query(TwoFactorQuery(of: user), deadline: deadline).found
        } != nil
    }

    /// Asks for codes from now on. Returns codes for the day when the app is lost; each works once.
    ///
    /// - Parameter code: proves that the user's app has the secret.
    package func setTwoFactor(
        _ secret: [UInt8], code: String, of user: UserName, by right: Right, deadline: Instant
    ) async throws(AccountError) -> [String] {
        let now = self.environment.wallClock
        guard secret.count == TOTP.secretBytes,
            let step = TOTP(secret: secret).step(of: code, at: now)
        else { throw .wrongCode }
        let recovery = (0..<Self.recoveryCodes).map { _ in
            Base32.encode(self.environment.randomBytes(Self.recoveryCodeBytes)).lowercased()
        }
        for _ in 0..<Self.wrappingAttempts {
            let made = try await self.ask { () async throws(ClusterError) in
                try await self.cluster.make(
                    .twoFactor(user, secret: secret), deadline: deadline)
            }
            let factor = TwoFactor(
                wrappedSecret: made.wrapped, recoveryCodes: recovery.map { SessionToken(of: $0) },
                lastStep: step)
            let set = SetTwoFactor(factor, of: user)
            switch try await self.decide(set, by: right, deadline: deadline) {
            case .twoFactorSet: return recovery
            case .noSuchUser: throw .noSuchUser(user)
            case .wrongMasterKey: continue
            case .limitReached: throw .masterKeyChanges
            }
        }
        throw .masterKeyChanges
    }

    private static let recoveryCodes = 10
    /// 80 bits can't be guessed.
    private static let recoveryCodeBytes = 10

    /// Lets the user sign in with the password alone.
    package func removeTwoFactor(
        of user: UserName, by right: Right, deadline: Instant
    ) async throws(AccountError) {
        let set = SetTwoFactor(nil, of: user)
        guard try await self.decide(set, by: right, deadline: deadline) == .twoFactorSet else {
            throw .noSuchUser(user)
        }
    }
}

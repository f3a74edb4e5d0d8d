import Catalog
import ClusterClient
import Cryptography
import IORuntime
import Primitives

/// Codes from an app, which people need besides their passwords if they want to.
extension Accounts {
    /// A secret for the person's app. Nothing keeps it until the person has shown a code.
    package func proposeSecondFactor() -> [UInt8] {
        self.environment.randomBytes(TimeBasedCode.secretBytes)
    }

    package func hasSecondFactor(
        _ person: PersonName, deadline: Instant
    ) async throws(AccountFault) -> Bool {
        try await self.ask { () async throws(ClusterFault) in
            try await self.cluster.query(SecondFactorQuery(of: person), deadline: deadline).found
        } != nil
    }

    /// Asks for codes from now on. Returns codes for the day when the app is lost; each works once.
    ///
    /// - Parameter code: proves that the person's app has the secret.
    package func setSecondFactor(
        _ secret: [UInt8], code: String, of person: PersonName, by right: Right, deadline: Instant
    ) async throws(AccountFault) -> [String] {
        let now = self.environment.wallClock
        guard secret.count == TimeBasedCode.secretBytes,
            let step = TimeBasedCode(secret: secret).step(of: code, at: now)
        else { throw .wrongCode }
        let recovery = (0..<Self.recoveryCodes).map { _ in
            Base32.encode(self.environment.randomBytes(Self.recoveryCodeBytes)).lowercased()
        }
        for _ in 0..<Self.wrappingAttempts {
            let made = try await self.ask { () async throws(ClusterFault) in
                try await self.cluster.make(
                    .secondFactor(person, secret: secret), deadline: deadline)
            }
            let factor = SecondFactor(
                wrappedSecret: made.wrapped, recoveryCodes: recovery.map { SessionToken(of: $0) },
                lastStep: step)
            let set = SetSecondFactor(factor, of: person)
            switch try await self.decide(set, by: right, deadline: deadline) {
            case .secondFactorSet: return recovery
            case .noSuchPerson: throw .noSuchPerson(person)
            case .wrongMasterKey: continue
            case .limitReached: throw .masterKeyChanges
            }
        }
        throw .masterKeyChanges
    }

    private static let recoveryCodes = 10
    /// 80 bits can't be guessed.
    private static let recoveryCodeBytes = 10

    /// Lets the person sign in with the password alone.
    package func removeSecondFactor(
        of person: PersonName, by right: Right, deadline: Instant
    ) async throws(AccountFault) {
        let set = SetSecondFactor(nil, of: person)
        guard try await self.decide(set, by: right, deadline: deadline) == .secondFactorSet else {
            throw .noSuchPerson(person)
        }
    }
}

import Primitives
import Wire

/// A user's two-factor authentication settings: a TOTP secret (RFC 6238, 30-second steps) and
/// single-use recovery codes.
@Wire public struct TwoFactor: WireMessage, Equatable {
    /// The TOTP secret, wrapped with the master key.
    @Limit(CatalogLimits.wrappedBytes) public internal(set) var wrappedSecret: [UInt8]
    /// The hashes of the unused recovery codes.
    @Limit(CatalogLimits.recoveryCodes) public private(set) var recoveryCodes: [TokenHash]
    /// The time step of the last accepted code, which prevents replays.
    public private(set) var lastStep: UInt64 = 0

    /// Returns the settings after consuming a code, or `nil` if it is missing or already used.
    func after(_ proof: TwoFactorProof?, at now: Timestamp) -> TwoFactor? {
        // Codes are accepted one step early or late, so only a wrong clock explains a later step.
        func isWrong(at step: UInt64) -> Bool {
            self.lastStep > max(step, UInt64(clamping: now.seconds / 30)).adding(2)
        }
        var factor = self
        switch proof {
        case .code(let step)? where step > self.lastStep || isWrong(at: step):
            factor.lastStep = step
        case .recoveryCode(let code)?:
            guard let place = self.recoveryCodes.firstIndex(of: code) else { return nil }
            factor.recoveryCodes.remove(at: place)
        case .code?, nil: return nil
        }
        return factor
    }

    public var withoutSecrets: TwoFactor { self.with(\.wrappedSecret, []) }
}

/// A two-factor code that the group's leader has verified.
@Wire public enum TwoFactorProof: WireMessage, Equatable {
    /// A TOTP code for this time step: the seconds since 1970, divided by 30.
    @Tag(1) case code(step: UInt64)
    @Tag(2) case recoveryCode(TokenHash)
}

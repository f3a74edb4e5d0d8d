internal import OrderedStorage
package import Primitives
internal import Wire

/// What a user needs besides the password to sign in: a code that an app makes every 30 seconds from a secret (RFC
/// 6238), or one of a few codes that were written down.
package struct TwoFactor: Equatable, Sendable {
    /// Sealed under the master key.
    package let wrappedSecret: [UInt8]
    /// The time step of the last code that was used. Each code opens one session.
    package private(set) var lastStep: UInt64
    /// The hashes of recovery codes that were not used yet.
    package private(set) var recoveryCodes: [SessionToken]

    /// - Parameter lastStep: of the code by which the user has shown that their app has the secret.
    package init(wrappedSecret: [UInt8], recoveryCodes: [SessionToken], lastStep: UInt64 = 0) {
        self.wrappedSecret = wrappedSecret
        self.recoveryCodes = recoveryCodes
        self.lastStep = lastStep
    }

    /// The factor after a code was used; nil if the code was used before.
    func after(_ proof: TwoFactorProof?) -> TwoFactor? {
        var factor = self
        switch proof {
        case .code(let step)? where step > self.lastStep: factor.lastStep = step
        case .recoveryCode(let code)?:
            guard let place = self.recoveryCodes.firstIndex(of: code) else { return nil }
            factor.recoveryCodes.remove(at: place)
        case .code?, nil: return nil
        }
        return factor
    }

    func with(wrappedSecret: [UInt8]) -> TwoFactor {
        TwoFactor(
            wrappedSecret: wrappedSecret, recoveryCodes: self.recoveryCodes,
            lastStep: self.lastStep)
    }

    package var withoutSecrets: TwoFactor { self.with(wrappedSecret: []) }
}

/// A code that the group's leader has checked.
package enum TwoFactorProof: Equatable, Sendable {
    /// Of this time step: the seconds since 1970, divided by 30.
    case code(step: UInt64)
    case recoveryCode(SessionToken)
}

enum TwoFactorRows: SlotRowKind {
    static let section: UInt8 = 30
    static let firstByte: CatalogKeys.Kind? = .twoFactor
    static let leavesTraces = true

    static func traces(
        of key: [UInt8], _ value: [UInt8]
    ) throws(FormatError) -> SlotRowTraces {
        SlotRowTraces(secret: try TwoFactor(decoding: value).wrappedSecret)
    }
}

extension OpenEntry {
    func set(_ factor: TwoFactor?, of user: UserName) throws(StoreError) {
        try self.slotRows.set(
            TwoFactorRows.self, CatalogKeys.twoFactor(of: user), to: factor?.encoded)
    }
}

extension TwoFactor: WireMessage {
    private static let formatVersion: UInt8 = 1

    package func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        writer.writeBytes(self.wrappedSecret)
        writer.write(self.lastStep)
        writer.writeMessages(self.recoveryCodes)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(Self.formatVersion)
        let secret = try reader.readBytes(
            field: "second factor", limit: CatalogLimits.wrappedBytes)
        let step = try reader.read(UInt64.self)
        self.init(
            wrappedSecret: Array(secret),
            recoveryCodes: try reader.readMessages(
                field: "recovery codes", limit: CatalogLimits.recoveryCodes),
            lastStep: step)
    }
}

extension TwoFactorProof: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .code(let step): writer.write(tag: 1) { $0.write(step) }
        case .recoveryCode(let code): writer.write(tag: 2) { $0.write(code) }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 1: self = .code(step: try reader.read())
        case 2: self = .recoveryCode(try SessionToken(from: &reader))
        default: throw .invalid(field: "code", offset: at)
        }
    }
}

import OrderedStorage
import Primitives
import Wire

/// A user's two-factor authentication settings: a TOTP secret (RFC 6238, 30-second steps) and
/// single-use recovery codes.
package struct TwoFactor: Equatable, Sendable {
    /// The TOTP secret, wrapped with the master key.
    package let wrappedSecret: [UInt8]
    /// The time step of the last accepted code, which prevents replays.
    package private(set) var lastStep: UInt64
    /// The hashes of the unused recovery codes.
    package private(set) var recoveryCodes: [TokenHash]

    /// Creates the settings.
    ///
    /// - Parameter lastStep: The time step of the code with which the user confirmed the setup.
    package init(wrappedSecret: [UInt8], recoveryCodes: [TokenHash], lastStep: UInt64 = 0) {
        self.wrappedSecret = wrappedSecret
        self.recoveryCodes = recoveryCodes
        self.lastStep = lastStep
    }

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

    func with(wrappedSecret: [UInt8]) -> TwoFactor {
        TwoFactor(
            wrappedSecret: wrappedSecret, recoveryCodes: self.recoveryCodes,
            lastStep: self.lastStep)
    }

    package var withoutSecrets: TwoFactor { self.with(wrappedSecret: []) }
}

/// A two-factor code that the group's leader has verified.
package enum TwoFactorProof: Equatable, Sendable {
    /// A TOTP code for this time step: the seconds since 1970, divided by 30.
    case code(step: UInt64)
    case recoveryCode(TokenHash)
}

enum TwoFactorRows: SlotRowKind {
    static let section: UInt8 = 30
    static let firstByte: CatalogKeys.Kind? = .twoFactor
    static let isIndexed = true

    static func indexEntries(
        of key: [UInt8], _ value: [UInt8]
    ) throws(FormatError) -> IndexEntries {
        IndexEntries(secret: try TwoFactor(decoding: value).wrappedSecret)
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
            field: "two-factor secret", limit: CatalogLimits.wrappedBytes)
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
        case 2: self = .recoveryCode(try TokenHash(from: &reader))
        default: throw .invalid(field: "code", offset: at)
        }
    }
}

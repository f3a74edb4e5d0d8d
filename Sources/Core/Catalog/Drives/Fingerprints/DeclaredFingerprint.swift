import Primitives
import Wire

/// What a user says is the SHA-256 of a whole file. See ops/design/fingerprints.md.
@Wire public struct DeclaredFingerprint: WireMessage, Equatable {
    @Label("_") @Limit(32...32) public let sha256: [UInt8]
    @Label("by") public let user: UserName
    /// See `StoredFile.hashProgress`.
    public internal(set) var progress: HashProgress?
}

/// Whether a file has the fingerprint that was declared for it.
public enum FingerprintStatus: String, Sendable {
    /// The file has yet to be read. `RecordFileHash` ends this.
    case unverified
    /// An edge has computed the fingerprint, and nobody has declared another.
    case verified
    /// The file has another SHA-256, and the declared fingerprint doesn't find it.
    case mismatch
}

extension StoredFile {
    /// The SHA-256 by which the file is found, or `nil` if it is damaged or has none yet.
    ///
    /// An unchecked file was stored with index entries for its declared fingerprint only.
    public var fingerprint: [UInt8]? {
        let declared = self.details.fingerprint?.sha256
        switch self.details.hashState {
        case .unchecked: return self.fingerprintStatus == .mismatch ? nil : declared
        case .sound: return self.head.sha256 ?? declared
        case .damaged: return nil
        }
    }

    /// The status, or `nil` if there is no fingerprint. It isn't stored, so that no copy of the
    /// details can vouch for other content.
    public var fingerprintStatus: FingerprintStatus? {
        guard let declared = self.details.fingerprint else {
            return self.details.hashState == .sound && self.head.sha256 != nil ? .verified : nil
        }
        if self.details.hashState == .damaged { return .mismatch }
        guard let computed = self.head.sha256 else { return .unverified }
        return computed == declared.sha256 ? .verified : .mismatch
    }
}

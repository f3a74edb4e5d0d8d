import Formats
import Primitives
import Wire

/// How a result was derived from a file's content.
@Wire public struct Derivation: WireMessage, Equatable {
    /// The `Coverage.currentRevision` of the decoders, or 0 for a result from before it existed.
    public var revision: UInt16 = 0
    public var failure: DecodeFailure?
    /// Whether only the file's details could be read, because the edge lacked something.
    public var isProvisional = false
    /// Whether the file has more text than was indexed.
    public var isTruncated = false
    /// The `WordFilter` of a text.
    @Limit(WordFilter.maxBytes) public var filter: [UInt8] = []
    /// The choice with which a plain text was decoded.
    public var encoding: ChosenEncoding?
}

/// Why a file can't be decoded. The decoding process reports the name of a case.
public enum DecodeFailure: UInt8, CaseIterable, WireMessage {
    case damaged = 1
    case password, tooLarge, tooComplex
}

extension Coverage {
    /// Returns whether a result lacks what a revision has improved, and is due to be replaced.
    func replaces(_ result: Derivation, improvedIn improved: UInt16) -> Bool {
        result.revision < improved && improved <= self.revision
    }
}

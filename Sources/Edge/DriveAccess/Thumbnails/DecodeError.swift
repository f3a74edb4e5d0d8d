import Catalog

/// Why a file has no thumbnail, PDF or text.
package enum DecodeError: Error, Equatable {
    /// The file itself is the cause. Only this is stored.
    case failed(DecodeFailure)
    case missing(DecoderPackage)
    /// The edge may have too little memory, or the drive has no space for derived results.
    case lacksResources
    /// The process worked for long, and then timed out or was killed; or the file kills edges.
    case timedOut

    /// Parses the word with which the decoding process refuses a file.
    init(refusal word: ArraySlice<UInt8>) {
        if let lacking = DecoderPackage.allCases.first(where: { word.elementsEqual("\($0)".utf8) })
        {
            self = .missing(lacking)
        } else if word.elementsEqual("memory".utf8) {
            self = .lacksResources
        } else {
            let failure = DecodeFailure.allCases.first { word.elementsEqual("\($0)".utf8) }
            self = .failed(failure ?? .damaged)
        }
    }

    /// The reason for users, without a full stop. Visitors see it too, so it names no package.
    package var message: String {
        switch self {
        case .failed(.damaged): "This file is damaged, or its format isn't supported"
        case .failed(.password): "This file is password protected"
        case .failed(.tooLarge): "This file is too large to preview"
        case .failed(.tooComplex): "This file is too complex to preview"
        case .missing: "An administrator needs to install software to preview this file"
        case .lacksResources: "The server lacks memory or space for this file, or it is damaged"
        case .timedOut: "This file took too long to open"
        }
    }

    var verdict: WorkVerdict {
        switch self {
        case .failed: .impossible
        case .missing, .lacksResources: .blocked
        case .timedOut: .failed
        }
    }

    var failure: DecodeFailure? { if case .failed(let failure) = self { failure } else { nil } }
    var awaits: DecoderPackage? { if case .missing(let lacking) = self { lacking } else { nil } }
}

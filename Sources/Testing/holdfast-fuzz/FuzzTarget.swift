import CFuzzing

/// A parser, and the samples from which its inputs are derived. The samples are the kept corpus:
/// add each input that has failed.
struct FuzzTarget {
    struct Outcome: Hashable {
        var isAccepted: Bool
        /// Where the parser stopped, if that is known.
        var offset: Int?
        /// Anything else that tells inputs apart.
        var detail: [UInt8] = []
    }

    /// What a parser may allocate for each byte of input, in addition to `fixedBytes`. Memory that
    /// it has freed again counts too.
    static let bytesPerInputByte = 1024

    static var parsers: [FuzzTarget] {
        MessageCodec.all.map(\.target) + Self.protocols + Self.texts + Self.storage + Self.stores
            + Self.responses + Self.s3Responses
    }

    let name: String
    var samples: [[UInt8]]
    var fixedBytes = 1 << 20
    /// How many mutations a default run makes.
    var inputsPerSample = 1000
    let parse: @Sendable ([UInt8]) -> Outcome
}

extension FuzzTarget {
    /// Makes a target of a parser that refuses an input by throwing or by returning `nil`.
    init<Value>(
        _ name: String, bytes samples: [[UInt8]], fixedBytes: Int = 1 << 20,
        _ parse: @escaping @Sendable ([UInt8]) throws -> Value?
    ) {
        self.init(name: name, samples: samples, fixedBytes: fixedBytes) { bytes in
            // Accepted inputs of many lengths are kept, so that changes accumulate.
            guard (try? parse(bytes)) != nil else { return Outcome(isAccepted: false) }
            return Outcome(isAccepted: true, offset: min(bytes.count, 2048))
        }
    }

    init<Value>(
        _ name: String, _ samples: String..., fixedBytes: Int = 1 << 20,
        parse: @escaping @Sendable ([UInt8]) throws -> Value?
    ) {
        self.init(name, bytes: samples.map { Array($0.utf8) }, fixedBytes: fixedBytes, parse)
    }

    static func text<Value>(
        _ name: String, _ samples: String..., parse: @escaping @Sendable (String) throws -> Value?
    ) -> FuzzTarget {
        Self(name, bytes: samples.map { Array($0.utf8) }) {
            try parse(String(decoding: $0, as: UTF8.self))
        }
    }

    /// Checks that an accepted value is the same after being written and read again.
    static func roundTrip<Value: Equatable>(
        _ value: Value?, _ again: (Value) throws -> Value?
    ) -> Value? {
        if let value, (try? again(value)) != value { holdfast_fuzz_fail("changes when written") }
        return value
    }
}

/// Unwraps a part of a sample.
func sample<Value>(_ value: Value?, file: String = #fileID, line: Int = #line) -> Value {
    guard let value else { holdfast_fuzz_fail("invalid sample at \(file):\(line)") }
    return value
}

import CFuzzing
import Node
import Primitives
import Wire

/// A parser, and the samples from which its inputs are derived. The samples are the kept corpus:
/// add each input that has failed.
struct FuzzTarget {
    struct Outcome: Hashable {
        var isAccepted: Bool
        /// Where the parser stopped, if that is known.
        var offset: Int?
    }

    /// What a parser may allocate for each byte of input, in addition to `fixedBytes`. Memory that
    /// it has freed again counts too.
    static let bytesPerInputByte = 1024

    /// Importing `Node` links the modules of every role, and with them their messages.
    static var all: [FuzzTarget] { Self.messages + Self.protocols + Self.texts + Self.storage }

    private static let formerFailures = [
        // An item that is not the root and has no name.
        "wire.Catalog.Item": [
            "01" + String(repeating: "09", count: 16) + "00" + String(repeating: "00", count: 16)
                + "03000000616161"
                + String(repeating: "00", count: 16) + "01" + String(repeating: "00", count: 64)
        ],
        // 65,536 home sets of no replicas.
        "wire.Placement.Layout": ["01" + "0100000000000000" + "0010" + "00000000" + "00000100"],
    ]

    let name: String
    var samples: [[UInt8]]
    var hasValidSample = true
    var fixedBytes = 1 << 20
    let parse: @Sendable ([UInt8]) -> Outcome

    /// Every `WireMessage` in the program that is not generic: calls, commands, queries, rows, log
    /// entries and backups. They are found in the type records, so that none can be forgotten.
    private static var messages: [FuzzTarget] {
        let types = (0..<holdfast_fuzz_type_count()).compactMap { index in
            holdfast_fuzz_type(index).flatMap {
                unsafeBitCast($0, to: Any.Type.self) as? any WireMessage.Type
            }
        }
        guard !types.isEmpty else { holdfast_fuzz_fail("found no WireMessage") }
        return types.map { Self.message($0) }.sorted { $0.name < $1.name }
    }

    /// A message that is accepted must also survive being encoded and decoded again.
    private static func message<Message: WireMessage>(_ type: Message.Type) -> FuzzTarget {
        // The name of a private type contains an address in parentheses.
        let path = String(reflecting: type).splitBytes(separator: ".").filter { $0.first != "(" }
        let name = "wire." + path.joined(separator: ".")
        let samples =
            [0, 1].map { [UInt8](repeating: $0, count: 384) }
            + Self.formerFailures[name, default: []].compactMap { Hex.decode($0) }
        return FuzzTarget(name: name, samples: samples, hasValidSample: false) { bytes in
            var reader = ByteReader(bytes)
            guard let encoded = (try? Message(from: &reader))?.encoded else {
                return Outcome(isAccepted: false, offset: reader.offset)
            }
            guard (try? Message(decoding: encoded))?.encoded == encoded else {
                holdfast_fuzz_fail("does not decode what it encodes")
            }
            return Outcome(isAccepted: true, offset: reader.offset)
        }
    }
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
        _ name: String, _ samples: String..., parse: @escaping @Sendable ([UInt8]) throws -> Value?
    ) {
        self.init(name, bytes: samples.map { Array($0.utf8) }, parse)
    }

    static func text<Value>(
        _ name: String, _ samples: String..., parse: @escaping @Sendable (String) throws -> Value?
    ) -> FuzzTarget {
        Self(name, bytes: samples.map { Array($0.utf8) }) {
            try parse(String(decoding: $0, as: UTF8.self))
        }
    }
}

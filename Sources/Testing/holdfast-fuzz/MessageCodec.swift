import CFuzzing
import Catalog
import ClusterClient
import Cryptography
import Primitives
import Wire

/// The decoder and encoder of one type.
struct MessageCodec {
    let name: String
    /// Decodes a value and encodes it. Doing that again must change nothing.
    let recode: @Sendable (inout ByteReader) throws(FormatError) -> [UInt8]

    /// Valid inputs that `SampleSearch` cannot guess.
    private static let validSamples = [
        "wire.Backup.BackupRecord": "08" + Self.zeros(16) + Self.prefixed(FuzzTarget.ring.text)
            + Self.zeros(25),
        "wire.Catalog.NamedShareLinkQuery": "0122000000" + Self.zeros(34),
        "wire.PeerTransport.Hello": "010001" + Self.zeros(24),
        "wire.Signing.SignedURLPolicy": "07" + Self.zeros(12) + "010001" + Self.prefixed("a/b")
            + Self.zeros(16) + "02" + Self.zeros(16),
    ]

    private static let formerFailures = [
        // An item that is not the root and has no name.
        "wire.Catalog.Item": [
            "0f" + String(repeating: "09", count: 16) + "00" + Self.zeros(16)
                + "03000000616161"
                + Self.zeros(48) + "010105" + Self.zeros(64)
        ],
        // 65,536 home sets of no replicas.
        "wire.Placement.Layout": ["01" + "0100000000000000" + "0010" + "00000000" + "00000100"],
    ]

    /// Every `WireMessage` in the program that is not generic (calls, commands, queries, rows, log
    /// entries and backups), and the answer of every query. They are found in the type records, so
    /// that none can be forgotten.
    static var all: [Self] {
        let types = (0..<holdfast_fuzz_type_count()).compactMap { index in
            holdfast_fuzz_type(index).flatMap {
                unsafeBitCast($0, to: Any.Type.self) as? any WireMessage.Type
            }
        }
        guard !types.isEmpty else { holdfast_fuzz_fail("found no WireMessage") }
        let known = Set(types.map { ObjectIdentifier($0) })
        let answers = types.compactMap { $0 as? any Query.Type }.compactMap {
            Self.answer(of: $0, besides: known)
        }
        let envelope = Self(
            name: "wire.ClusterClient.LeaderResponse",
            recode: Self.message(ProposeResponse.self).recode)
        return (types.map { Self.message($0) } + answers + [envelope]).sorted { $0.name < $1.name }
    }

    private static func zeros(_ count: Int) -> String { String(repeating: "00", count: count) }

    private static func prefixed(_ text: String) -> String {
        var writer = ByteWriter()
        writer.writeString(text)
        return Hex.encode(writer.bytes)
    }

    private static func message<Message: WireMessage>(_ type: Message.Type) -> Self {
        Self(name: Self.name(of: type)) { reader throws(FormatError) in
            let message = try Message(from: &reader)
            let bytes = message.encoded
            if message.checkedSize != bytes.count { holdfast_fuzz_fail("measures another size") }
            return bytes
        }
    }

    private static func answer<Q: Query>(
        of query: Q.Type, besides known: Set<ObjectIdentifier>
    ) -> Self? {
        guard !known.contains(ObjectIdentifier(Q.Answer.self)) else { return nil }
        return Self(name: Self.name(of: query) + ".Answer") { reader throws(FormatError) in
            var writer = ByteWriter()
            Q.write(try Q.readAnswer(from: &reader), into: &writer)
            return writer.bytes
        }
    }

    private static func name(of type: Any.Type) -> String {
        // The name of a private type contains an address in parentheses.
        let path = String(reflecting: type).splitBytes(separator: ".").filter { $0.first != "(" }
        return "wire." + path.joined(separator: ".")
    }

    /// Returns the encoding of the value that `bytes` begin with, or `nil` if they are refused.
    func recoded(_ bytes: [UInt8]) -> [UInt8]? {
        var reader = ByteReader(bytes)
        return try? self.recode(&reader)
    }

    /// Returns up to `count` inputs that the decoder accepts.
    func findSamples(_ count: Int) -> [[UInt8]] {
        var search = SampleSearch()
        let given = Self.validSamples[self.name].flatMap { Hex.decode($0) }
        return (0..<count).compactMap { _ in given ?? search.find(self.name, self.recode) }
    }

    var target: FuzzTarget {
        // Padding supplies the fields that a mutation adds, but some formats refuse it.
        let found = zip(self.findSamples(2), [0, 192]).map { $0 + repeatElement(0, count: $1) }
        let failed = Self.formerFailures[self.name, default: []].compactMap { Hex.decode($0) }
        return FuzzTarget(name: self.name, samples: found + failed) { [recode] bytes in
            var reader = ByteReader(bytes)
            guard let encoded = try? recode(&reader) else {
                return FuzzTarget.Outcome(isAccepted: false, offset: reader.offset)
            }
            var again = ByteReader(encoded)
            guard (try? recode(&again)) == encoded, again.remaining == 0 else {
                holdfast_fuzz_fail("does not decode what it encodes")
            }
            return FuzzTarget.Outcome(isAccepted: true, offset: reader.offset)
        }
    }
}

import CFuzzing
import Catalog
import Cryptography
import Primitives
import Wire

extension FuzzTarget {
    /// Valid inputs that `SampleSearch` cannot guess.
    private static let validSamples = [
        "wire.Backup.BackupRecord": Self.zeros(16) + Self.prefixed(Self.ring.text) + Self.zeros(12),
        "wire.Health.NodeReport.Link": Self.zeros(4) + Self.prefixed("up"),
    ]

    private static let formerFailures = [
        // An item that is not the root and has no name.
        "wire.Catalog.Item": [
            "01" + String(repeating: "09", count: 16) + "00" + Self.zeros(16)
                + "03000000616161"
                + Self.zeros(16) + "01" + Self.zeros(64)
        ],
        // 65,536 home sets of no replicas.
        "wire.Placement.Layout": ["01" + "0100000000000000" + "0010" + "00000000" + "00000100"],
    ]

    /// Every `WireMessage` in the program that is not generic (calls, commands, queries, rows, log
    /// entries and backups), and the answer of every query. They are found in the type records, so
    /// that none can be forgotten.
    static var messages: [FuzzTarget] {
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
        return (types.map { Self.message($0) } + answers).sorted { $0.name < $1.name }
    }

    private static func zeros(_ count: Int) -> String { String(repeating: "00", count: count) }

    private static func prefixed(_ text: String) -> String {
        var writer = ByteWriter()
        writer.writeString(text)
        return Hex.encode(writer.bytes)
    }

    private static func message<Message: WireMessage>(_ type: Message.Type) -> FuzzTarget {
        Self.codec(Self.name(of: type)) { reader throws(FormatError) in
            try Message(from: &reader).encoded
        }
    }

    private static func answer<Q: Query>(
        of query: Q.Type, besides known: Set<ObjectIdentifier>
    ) -> FuzzTarget? {
        guard !known.contains(ObjectIdentifier(Q.Answer.self)) else { return nil }
        return Self.codec(Self.name(of: query) + ".Answer") { reader throws(FormatError) in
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

    /// - Parameter recode: Decodes a value and encodes it. Doing that again must change nothing.
    private static func codec(
        _ name: String,
        _ recode: @escaping @Sendable (inout ByteReader) throws(FormatError) -> [UInt8]
    ) -> FuzzTarget {
        var search = SampleSearch()
        let given = Self.validSamples[name].flatMap { Hex.decode($0) }
        // Padding supplies the fields that a mutation adds, but some formats refuse it.
        let found = [0, 192].compactMap { padding in
            (given ?? search.find(name, recode)).map { $0 + repeatElement(0, count: padding) }
        }
        let samples = found + Self.formerFailures[name, default: []].compactMap { Hex.decode($0) }
        return FuzzTarget(name: name, samples: samples) { bytes in
            var reader = ByteReader(bytes)
            guard let encoded = try? recode(&reader) else {
                return Outcome(isAccepted: false, offset: reader.offset)
            }
            var again = ByteReader(encoded)
            guard (try? recode(&again)) == encoded, again.remaining == 0 else {
                holdfast_fuzz_fail("does not decode what it encodes")
            }
            return Outcome(isAccepted: true, offset: reader.offset)
        }
    }
}

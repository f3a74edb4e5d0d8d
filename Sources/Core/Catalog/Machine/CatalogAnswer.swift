package import Primitives
internal import Wire

/// The answer of a group to a query of any type.
package enum CatalogAnswer: Equatable, Sendable {
    case found(AnyAnswer)
    /// The group doesn't own the slot: ask group 0 for the table and try again.
    case slotNotOwned(Epoch)
    /// See `QueryResult`.
    case absent
    case noSuchBucket

    /// The result of a query of this type. Nil if the group doesn't own the slot, or if this is no
    /// answer to such a query.
    package func result<Asked: Query>(of query: Asked.Type) -> QueryResult<Asked.Answer>? {
        switch self {
        case .found(let answer): answer.read(as: Asked.self).map { .found($0) }
        case .absent: .absent
        case .noSuchBucket: .noSuchBucket
        case .slotNotOwned: nil
        }
    }

    /// What a query of this type found. Nil if it found nothing, or if this is no answer to such a
    /// query.
    package func found<Asked: Query>(by query: Asked.Type) -> Asked.Answer? {
        self.result(of: Asked.self)?.found
    }

    /// See `Query.withoutSecrets`.
    package var withoutSecrets: CatalogAnswer {
        switch self {
        case .found(let answer): .found(answer.withoutSecrets)
        case .slotNotOwned, .absent, .noSuchBucket: self
        }
    }
}

/// The answer to a query of any type: a value that was read from the state, or bytes that another
/// node sent.
package struct AnyAnswer: Sendable {
    private enum Content: Sendable {
        case value(any AnswerValue)
        case bytes(ArraySlice<UInt8>)
    }

    private let content: Content

    package init<Asked: Query>(_ answer: Asked.Answer, to query: Asked.Type) {
        self.content = .value(Value<Asked>(answer: answer))
    }

    /// An answer that was received, beginning with its tag.
    fileprivate init(received bytes: ArraySlice<UInt8>) { self.content = .bytes(bytes) }

    fileprivate func write(into writer: inout ByteWriter) {
        switch self.content {
        case .value(let value): value.write(into: &writer)
        case .bytes(let bytes): writer.writeRaw(bytes)
        }
    }

    private var bytes: [UInt8] {
        var writer = ByteWriter()
        self.write(into: &writer)
        return writer.bytes
    }

    fileprivate var withoutSecrets: AnyAnswer {
        switch self.content {
        case .value(let value): value.withoutSecrets
        // The node that sent the answer has removed the secrets.
        case .bytes: self
        }
    }

    /// Nil if this is no answer to such a query.
    fileprivate func read<Asked: Query>(as query: Asked.Type) -> Asked.Answer? {
        switch self.content {
        case .value(let value): return (value as? Value<Asked>)?.answer
        case .bytes(let bytes):
            var reader = ByteReader(bytes)
            do throws(FormatError) {
                if let tag = Asked.rules.answerTag {
                    guard try reader.read(UInt8.self) == tag else { return nil }
                }
                let answer = try Asked.readAnswer(from: &reader)
                try reader.finish()
                return answer
            } catch { return nil }
        }
    }
}

extension AnyAnswer: Equatable {
    package static func == (a: Self, b: Self) -> Bool { a.bytes == b.bytes }
}

private protocol AnswerValue: Sendable {
    func write(into writer: inout ByteWriter)
    var withoutSecrets: AnyAnswer { get }
}

private struct Value<Asked: Query>: AnswerValue {
    let answer: Asked.Answer

    func write(into writer: inout ByteWriter) {
        if let tag = Asked.rules.answerTag { writer.write(tag) }
        Asked.write(self.answer, into: &writer)
    }

    var withoutSecrets: AnyAnswer {
        AnyAnswer(Asked.withoutSecrets(self.answer), to: Asked.self)
    }
}

/// A tag and the fields of the answer, which take the rest of the message. Tags never change.
extension CatalogAnswer: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .slotNotOwned(let epoch): writer.write(tag: 1) { $0.write(epoch.rawValue) }
        case .absent: writer.write(UInt8(2))
        case .noSuchBucket: writer.write(UInt8(3))
        case .found(let answer): answer.write(into: &writer)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        var answer = reader
        switch try reader.read(UInt8.self) {
        case 1: self = .slotNotOwned(Epoch(try reader.read()))
        case 2: self = .absent
        case 3: self = .noSuchBucket
        default:
            _ = reader.readRest()
            self = .found(AnyAnswer(received: answer.readRest()))
        }
    }
}

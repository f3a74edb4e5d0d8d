import Primitives
import Wire

/// A group's type-erased answer to a query.
package enum CatalogAnswer: Equatable, Sendable {
    case found(AnyAnswer)
    /// The group doesn't own the slot. The caller should refresh the group table and retry.
    case slotNotOwned(Epoch)
    /// See `QueryResult`.
    case absent
    case noSuchBucket

    /// Returns the typed result, or `nil` if the group doesn't own the slot or the answer belongs
    /// to another query type.
    package func result<Q: Query>(of query: Q.Type) -> QueryResult<Q.Answer>? {
        switch self {
        case .found(let answer): answer.read(as: Q.self).map { .found($0) }
        case .absent: .absent
        case .noSuchBucket: .noSuchBucket
        case .slotNotOwned: nil
        }
    }

    /// Returns the value that the query found, or `nil` if it found nothing or the answer belongs
    /// to another query type.
    package func found<Q: Query>(by query: Q.Type) -> Q.Answer? {
        self.result(of: Q.self)?.found
    }

    /// See `Query.withoutSecrets`.
    package var withoutSecrets: CatalogAnswer {
        switch self {
        case .found(let answer): .found(answer.withoutSecrets)
        case .slotNotOwned, .absent, .noSuchBucket: self
        }
    }
}

/// A type-erased answer: either a value read from the local state, or bytes received from another
/// node.
package struct AnyAnswer: Sendable {
    private enum Content: Sendable {
        case value(any AnswerValue)
        case bytes(ArraySlice<UInt8>)
    }

    private let content: Content

    package init<Q: Query>(_ answer: Q.Answer, to query: Q.Type) {
        self.content = .value(Value<Q>(answer: answer))
    }

    /// Wraps an encoded answer, including its tag.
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
        // The sender has already removed the secrets.
        case .bytes: self
        }
    }

    /// Returns the typed answer, or `nil` if it belongs to another query type or is malformed.
    fileprivate func read<Q: Query>(as query: Q.Type) -> Q.Answer? {
        switch self.content {
        case .value(let value): return (value as? Value<Q>)?.answer
        case .bytes(let bytes):
            var reader = ByteReader(bytes)
            do throws(FormatError) {
                if let tag = Q.rules.answerTag {
                    guard try reader.read(UInt8.self) == tag else { return nil }
                }
                let answer = try Q.readAnswer(from: &reader)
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

private struct Value<Q: Query>: AnswerValue {
    let answer: Q.Answer

    func write(into writer: inout ByteWriter) {
        if let tag = Q.rules.answerTag { writer.write(tag) }
        Q.write(self.answer, into: &writer)
    }

    var withoutSecrets: AnyAnswer {
        AnyAnswer(Q.withoutSecrets(self.answer), to: Q.self)
    }
}

/// An answer is encoded as a tag followed by fields that fill the rest of the message. Tags never
/// change.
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

import Primitives
import Wire

/// A group's type-erased answer to a query.
@Wire public enum CatalogAnswer: WireMessage, Equatable {
    @Tag(4) case found(AnyAnswer)
    /// The group doesn't own the slot. The caller should refresh the group table and retry.
    @Tag(1) case slotNotOwned(Epoch)
    /// See `QueryResult`.
    @Tag(2) case absent
    @Tag(3) case noSuchBucket

    /// Returns the typed result, or `nil` if the group doesn't own the slot or the answer is
    /// malformed.
    public func result<Q: Query>(of query: Q.Type) -> QueryResult<Q.Answer>? {
        switch self {
        case .found(let answer): answer.read(as: Q.self).map { .found($0) }
        case .absent: .absent
        case .noSuchBucket: .noSuchBucket
        case .slotNotOwned: nil
        }
    }

    /// Returns the value that the query found, or `nil` if it found nothing or the answer is
    /// malformed.
    public func found<Q: Query>(by query: Q.Type) -> Q.Answer? {
        self.result(of: Q.self)?.found
    }

    /// See `Query.sizeBytes(of:)`.
    public var sizeBytes: Int {
        if case .found(let answer) = self { answer.sizeBytes } else { 0 }
    }

    /// See `Query.withoutSecrets`.
    public var withoutSecrets: CatalogAnswer {
        switch self {
        case .found(let answer): .found(answer.withoutSecrets)
        case .slotNotOwned, .absent, .noSuchBucket: self
        }
    }
}

/// A type-erased answer: either a value read from the local state, or bytes received from another
/// node.
public struct AnyAnswer: WireMessage, Equatable {
    private enum Content: Sendable {
        case value(any AnswerValue)
        case bytes(ArraySlice<UInt8>)
    }

    private let content: Content

    public init<Q: Query>(_ answer: Q.Answer, to query: Q.Type) {
        self.content = .value(Value<Q>(answer: answer))
    }

    public init(from reader: inout ByteReader) throws(FormatError) {
        self.content = .bytes(try reader.readBytes(field: "answer"))
    }

    public func encode(into writer: inout ByteWriter) {
        switch self.content {
        case .value(let value): writer.writeBytes(value.bytes)
        case .bytes(let bytes): writer.writeBytes(bytes)
        }
    }

    public static func == (a: Self, b: Self) -> Bool { a.encoded == b.encoded }

    fileprivate var sizeBytes: Int {
        switch self.content {
        case .value(let value): value.sizeBytes
        case .bytes(let bytes): bytes.count
        }
    }

    fileprivate var withoutSecrets: AnyAnswer {
        switch self.content {
        case .value(let value): value.withoutSecrets
        // The sender has already removed the secrets.
        case .bytes: self
        }
    }

    /// Returns the typed answer, or `nil` if it is malformed.
    fileprivate func read<Q: Query>(as query: Q.Type) -> Q.Answer? {
        switch self.content {
        case .value(let value): return (value as? Value<Q>)?.answer
        case .bytes(let bytes):
            var reader = ByteReader(bytes)
            do throws(FormatError) {
                let answer = try Q.readAnswer(from: &reader)
                try reader.finish()
                return answer
            } catch { return nil }
        }
    }
}

private protocol AnswerValue: Sendable {
    var bytes: [UInt8] { get }
    var sizeBytes: Int { get }
    var withoutSecrets: AnyAnswer { get }
}

private struct Value<Q: Query>: AnswerValue {
    let answer: Q.Answer

    var bytes: [UInt8] {
        var writer = ByteWriter()
        Q.write(self.answer, into: &writer)
        return writer.bytes
    }

    var sizeBytes: Int { Q.sizeBytes(of: self.answer) }

    var withoutSecrets: AnyAnswer {
        AnyAnswer(Q.withoutSecrets(self.answer), to: Q.self)
    }
}

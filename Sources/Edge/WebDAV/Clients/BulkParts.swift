import Primitives

/// Reads a `multipart/related` body (RFC 2387) of small files, each with its length.
package struct BulkParts {
    package enum Failure: Error, Equatable {
        case malformed
        /// A file or its fields are too long to be held in memory.
        case tooLarge
    }

    package struct Part: Equatable, Sendable {
        /// By their names in lower case.
        package let headers: [String: String]
        package let bytes: [UInt8]
    }

    package enum Event: Equatable {
        case part(Part)
        case ended
        /// Call `take`, then `next` again.
        case needsMore
    }

    /// Clients send longer files one at a time.
    package static let partBytes = 16 << 20
    private static let headBytes = 16 << 10
    /// RFC 2046 §5.1.1.
    private static let boundaryBytes = 1...70

    private let delimiter: [UInt8]
    /// The part after `position` is not read yet.
    private var bytes: [UInt8] = []
    private var position = 0
    /// Of the file that is being read.
    private var head: (headers: [String: String], length: Int)?

    /// Nil for another content type, and for one without a boundary.
    package init?(contentType: String) {
        let words = contentType.split(separator: ";").map { $0.trimmed }
        guard words.first?.lowercased() == "multipart/related",
            let word = words.first(where: { $0.lowercased().hasPrefix("boundary=") })
        else { return nil }
        let value = word.dropFirst("boundary=".count)
        let boundary = value.hasPrefix("\"") ? value.dropFirst().dropLast() : value
        guard Self.boundaryBytes.contains(boundary.utf8.count) else { return nil }
        self.delimiter = Array("--\(boundary)".utf8)
    }

    package mutating func take(_ bytes: [UInt8]) {
        self.bytes.removeFirst(self.position)
        self.position = 0
        self.bytes += bytes
    }

    package mutating func next() throws(Failure) -> Event {
        guard let (headers, length) = self.head else { return try self.readHead() }
        guard self.bytes.count - self.position >= length else { return .needsMore }
        let part = Part(
            headers: headers, bytes: Array(self.bytes[self.position..<(self.position + length)]))
        self.position += length
        self.head = nil
        return .part(part)
    }

    /// Reads a delimiter and the fields behind it.
    private mutating func readHead() throws(Failure) -> Event {
        while let line = self.line(from: self.position), line.isEmpty {
            self.position = line.endIndex + 2
        }
        guard let mark = self.line(from: self.position) else { return try self.more() }
        guard mark.starts(with: self.delimiter) else { throw .malformed }
        let rest = mark.dropFirst(self.delimiter.count)
        if rest.elementsEqual("--".utf8) { return .ended }
        guard rest.isEmpty else { throw .malformed }
        var headers: [String: String] = [:]
        var next = mark.endIndex + 2
        while true {
            guard let line = self.line(from: next) else { return try self.more() }
            next = line.endIndex + 2
            if line.isEmpty { break }
            guard let text = String(validating: line, as: UTF8.self),
                let colon = text.firstIndex(of: ":")
            else { throw .malformed }
            headers[text[..<colon].lowercased()] = String(text[text.index(after: colon)...].trimmed)
        }
        guard let length = headers["content-length"].flatMap({ Int($0) }), length >= 0 else {
            throw .malformed
        }
        guard length <= Self.partBytes else { throw .tooLarge }
        self.position = next
        self.head = (headers, length)
        return try self.next()
    }

    private func more() throws(Failure) -> Event {
        guard self.bytes.count - self.position <= Self.headBytes else { throw .tooLarge }
        return .needsMore
    }

    /// Without its end; nil if that hasn't come.
    private func line(from start: Int) -> ArraySlice<UInt8>? {
        guard start < self.bytes.count,
            let end = self.bytes[start...].firstIndex(of: 0x0a), end > start,
            self.bytes[end - 1] == 0x0d
        else { return nil }
        return self.bytes[start..<(end - 1)]
    }
}

extension Substring {
    fileprivate var trimmed: Substring {
        var text = self.drop { $0 == " " || $0 == "\t" }
        while text.last == " " || text.last == "\t" { text.removeLast() }
        return text
    }
}

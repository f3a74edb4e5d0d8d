/// Searches and splits text by its UTF-8 bytes. Use these for paths and names.
///
/// The standard library's versions compare `Character`s. A slash followed by a combining mark, or
/// preceded by a prefix such as U+0600, is one `Character` that is not `"/"`, so they miss it.
///
/// Those that requests and listings call most are inlinable, because they are several times slower
/// if they aren't specialized.
extension StringProtocol where SubSequence == Substring {
    /// Splits the text at an ASCII separator. The options are those of `Collection.split`.
    @inlinable public func splitBytes(
        separator: Unicode.Scalar, maxSplits: Int = .max, omittingEmptySubsequences: Bool = true
    ) -> [Substring] {
        self[...].split(
            atByte: UInt8(ascii: separator), maxSplits: maxSplits,
            omitsEmpty: omittingEmptySubsequences)
    }

    /// Whether the text begins with exactly the bytes of `prefix`.
    @inlinable public func hasBytePrefix(_ prefix: some StringProtocol) -> Bool {
        self.withBytes { text in prefix.withBytes { text.starts(with: $0) } }
    }

    /// Whether the text ends with exactly the bytes of `suffix`.
    @inlinable public func hasByteSuffix(_ suffix: some StringProtocol) -> Bool {
        self.withBytes { text in suffix.withBytes { text.suffix($0.count).elementsEqual($0) } }
    }

    /// Whether the text contains an ASCII character.
    @inlinable public func containsByte(_ ascii: Unicode.Scalar) -> Bool {
        let byte = UInt8(ascii: ascii)
        return self.withBytes { $0.contains(byte) }
    }

    /// The position of the first occurrence of an ASCII character, or `nil` if there is none.
    @inlinable public func firstByteIndex(of ascii: Unicode.Scalar) -> String.Index? {
        self[...].utf8.firstIndex(of: UInt8(ascii: ascii))
    }

    /// The position of the last occurrence of an ASCII character, or `nil` if there is none.
    @inlinable public func lastByteIndex(of ascii: Unicode.Scalar) -> String.Index? {
        self[...].utf8.lastIndex(of: UInt8(ascii: ascii))
    }

    /// The path without one slash at its end.
    @inlinable public var withoutTrailingSlash: Substring {
        self.hasByteSuffix("/") ? Substring(self[...].utf8.dropLast()) : self[...]
    }

    /// The lowercased text after the last dot of a file name. `nil` if there is no dot, or only a
    /// leading one as in `.profile`.
    @inlinable public var fileExtension: String? {
        guard let dot = self.lastByteIndex(of: "."), dot > self.startIndex else { return nil }
        let text = Substring(self[dot...].utf8.dropFirst())
        // `lowercased` looks up each scalar in Unicode's tables.
        let capitals = UInt8(ascii: "A")...UInt8(ascii: "Z")
        let mayChange = text.withBytes { $0.contains { $0 >= 0x80 || capitals.contains($0) } }
        return mayChange ? text.lowercased() : String(text)
    }
}

extension StringProtocol {
    /// Calls `body` with the text's UTF-8. A loop over that is several times faster than one over
    /// `utf8`, which checks the text's representation at each step.
    @inlinable public func withBytes<Value>(_ body: (UnsafeBufferPointer<UInt8>) -> Value) -> Value
    {
        self.utf8.withContiguousStorageIfAvailable(body)
            ?? Array(self.utf8).withUnsafeBufferPointer(body)
    }
}

extension Substring {
    @usableFromInline
    func split(atByte separator: UInt8, maxSplits: Int, omitsEmpty: Bool) -> [Substring] {
        let utf8 = self.utf8
        var (parts, start) = ([Substring](), 0)
        parts.reserveCapacity(4)
        func addPart(endingAt end: Int) {
            guard start < end || !omitsEmpty else { return }
            let first = utf8.index(utf8.startIndex, offsetBy: start)
            parts.append(Substring(utf8[first..<utf8.index(first, offsetBy: end - start)]))
        }
        self.withBytes { bytes in
            for end in bytes.indices where bytes[end] == separator {
                guard parts.count < maxSplits else { break }
                addPart(endingAt: end)
                start = end + 1
            }
            addPart(endingAt: bytes.count)
        }
        return parts
    }
}

extension String {
    /// Whether both texts have exactly the same bytes. Unlike `==`, it normalizes nothing, so use
    /// it where outside text is compared many times.
    public func hasSameBytes(as other: String) -> Bool {
        guard self.utf8.count == other.utf8.count else { return false }
        var (text, other) = (self, other)
        return text.withUTF8 { bytes in other.withUTF8 { bytes.elementsEqual($0) } }
    }

    /// Whether the text contains exactly the bytes of a short word.
    public func containsBytes(_ word: String) -> Bool {
        self.withBytes { text in word.withBytes { text.contains(word: $0) } }
    }
}

extension ArraySlice<UInt8> {
    /// Whether the bytes contain a short word.
    public func containsBytes(_ word: ArraySlice<UInt8>) -> Bool {
        self.withUnsafeBufferPointer { bytes in
            word.withUnsafeBufferPointer { bytes.contains(word: $0) }
        }
    }
}

extension UnsafeBufferPointer<UInt8> {
    /// The standard library's search isn't specialized, and takes half a microsecond for each byte.
    fileprivate func contains(word: Self) -> Bool {
        guard let first = word.first else { return true }
        return self.indices.contains { self[$0] == first && self[$0...].starts(with: word) }
    }
}

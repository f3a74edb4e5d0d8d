/// Searches and splits text by its UTF-8 bytes. Use these for paths and names.
///
/// The standard library's versions compare `Character`s. A slash followed by a combining mark, or
/// preceded by a prefix such as U+0600, is one `Character` that is not `"/"`, so they miss it.
///
/// Those that requests and listings call most are inlinable, because they are several times slower
/// if they aren't specialized.
extension StringProtocol where SubSequence == Substring {
    /// Splits the text at an ASCII separator. The options are those of `Collection.split`.
    public func splitBytes(
        separator: Unicode.Scalar, maxSplits: Int = .max, omittingEmptySubsequences: Bool = true
    ) -> [Substring] {
        self[...].utf8.split(
            separator: UInt8(ascii: separator), maxSplits: maxSplits,
            omittingEmptySubsequences: omittingEmptySubsequences
        ).map { Substring($0) }
    }

    /// Whether the text begins with exactly the bytes of `prefix`.
    @inlinable public func hasBytePrefix(_ prefix: some StringProtocol) -> Bool {
        self.utf8.starts(with: prefix.utf8)
    }

    /// Whether the text ends with exactly the bytes of `suffix`.
    @inlinable public func hasByteSuffix(_ suffix: some StringProtocol) -> Bool {
        self[...].utf8.suffix(suffix.utf8.count).elementsEqual(suffix.utf8)
    }

    /// Whether the text contains an ASCII character.
    public func containsByte(_ ascii: Unicode.Scalar) -> Bool {
        self.utf8.contains(UInt8(ascii: ascii))
    }

    /// The position of the first occurrence of an ASCII character, or `nil` if there is none.
    public func firstByteIndex(of ascii: Unicode.Scalar) -> String.Index? {
        self[...].utf8.firstIndex(of: UInt8(ascii: ascii))
    }

    /// The position of the last occurrence of an ASCII character, or `nil` if there is none.
    @inlinable public func lastByteIndex(of ascii: Unicode.Scalar) -> String.Index? {
        self[...].utf8.lastIndex(of: UInt8(ascii: ascii))
    }

    /// The path without one slash at its end.
    public var withoutTrailingSlash: Substring {
        self.hasByteSuffix("/") ? Substring(self[...].utf8.dropLast()) : self[...]
    }

    /// The lowercased text after the last dot of a file name. `nil` if there is no dot, or only a
    /// leading one as in `.profile`.
    @inlinable public var fileExtension: String? {
        guard let dot = self.lastByteIndex(of: "."), dot > self.startIndex else { return nil }
        return Substring(self[dot...].utf8.dropFirst()).lowercased()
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
        ArraySlice(self.utf8).containsBytes(ArraySlice(word.utf8))
    }
}

extension ArraySlice<UInt8> {
    /// Whether the bytes contain a short word.
    ///
    /// The standard library's search isn't specialized, and takes half a microsecond for each byte.
    public func containsBytes(_ word: ArraySlice<UInt8>) -> Bool {
        guard let first = word.first else { return true }
        return self.withUnsafeBufferPointer { bytes in
            bytes.indices.contains { bytes[$0] == first && bytes[$0...].starts(with: word) }
        }
    }
}

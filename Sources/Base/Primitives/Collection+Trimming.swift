extension BidirectionalCollection {
    /// Returns the collection without the matching elements at its start and its end.
    @inlinable public func trimming(while matches: (Element) -> Bool) -> SubSequence {
        var rest = self.drop(while: matches)
        while let last = rest.last, matches(last) { rest.removeLast() }
        return rest
    }
}

extension StringProtocol {
    /// The text without leading and trailing Unicode white space.
    public var trimmed: String { String(self.trimming(while: \.isWhitespace)) }
}

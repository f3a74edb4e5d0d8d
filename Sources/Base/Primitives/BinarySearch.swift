extension RandomAccessCollection where Index == Int {
    /// Returns the index of the first element that matches, or else `endIndex`, by binary search.
    /// All later elements must match too.
    @inlinable
    public func partitioningIndex(where matches: (Element) -> Bool) -> Int {
        var (low, high) = (self.startIndex, self.endIndex)
        while low < high {
            let middle = (low + high) / 2
            if matches(self[middle]) { high = middle } else { low = middle + 1 }
        }
        return low
    }
}

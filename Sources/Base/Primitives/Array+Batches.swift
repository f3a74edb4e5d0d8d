extension Array {
    /// Divides the elements into runs of at most `size`.
    @inlinable public func batches(of size: Int) -> [[Element]] {
        stride(from: 0, to: self.count, by: size).map { Array(self[$0...].prefix(size)) }
    }
}

extension Array where Element: Sendable {
    /// Divides the elements into runs of at most `size`.
    package func batches(of size: Int) -> [[Element]] {
        stride(from: 0, to: self.count, by: size).map { Array(self[$0...].prefix(size)) }
    }

    /// Runs `work` for all elements at once, and returns the results in order.
    package func concurrentResults<Value: Sendable, Failure>(
        _ work: @escaping @Sendable (Element) async throws(Failure) -> Value
    ) async -> [Result<Value, Failure>] {
        await withTaskGroup(of: (Int, Result<Value, Failure>).self) { group in
            for (place, element) in self.enumerated() {
                group.addTask {
                    let result: Result<Value, Failure>
                    do throws(Failure) { result = .success(try await work(element)) } catch {
                        result = .failure(error)
                    }
                    return (place, result)
                }
            }
            var results = [Result<Value, Failure>?](repeating: nil, count: self.count)
            for await (place, result) in group { results[place] = result }
            return results.compactMap { $0 }
        }
    }
}

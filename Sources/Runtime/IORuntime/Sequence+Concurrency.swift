extension Sequence where Self: Sendable, Element: Sendable {
    /// Runs `work` for each element in a child task, and returns the values in the elements' order.
    ///
    /// - Parameter limit: The maximum number of tasks at a time.
    @inlinable public func concurrentMap<Value: Sendable>(
        limit: Int = .max, _ work: @escaping @Sendable (Element) async -> Value
    ) async -> [Value] {
        await withTaskGroup(of: (Int, Value).self) { group in
            var results: [(Int, Value)] = []
            for (index, element) in self.enumerated() {
                if index >= limit, let result = await group.next() { results.append(result) }
                group.addTask { (index, await work(element)) }
            }
            for await result in group { results.append(result) }
            return results.sorted { $0.0 < $1.0 }.map { $0.1 }
        }
    }

    /// Like `concurrentMap`, for work that can fail. A failure doesn't cancel the other tasks.
    public func concurrentResults<Value: Sendable, Failure>(
        limit: Int = .max, _ work: @escaping @Sendable (Element) async throws(Failure) -> Value
    ) async -> [Result<Value, Failure>] {
        await self.concurrentMap(limit: limit) { element -> Result<Value, Failure> in
            do throws(Failure) {
                let value = try await work(element)
                return .success(value)
            } catch { return .failure(error) }
        }
    }
}

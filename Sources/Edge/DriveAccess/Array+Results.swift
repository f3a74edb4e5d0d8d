extension Array {
    /// Takes a batch through its next step, in which elements that have failed have no part.
    ///
    /// - Parameter step: Gets the values of the others, if there are any, and returns a result for
    ///   each. If it throws, they all fail.
    /// - Returns: For each element, its earlier error or its new result.
    func continuing<Value, Next>(
        _ step: ([Value]) async throws -> [Result<Next, any Error>]
    ) async -> [Result<Next, any Error>] where Element == Result<Value, any Error> {
        var values: [Value] = []
        for case .success(let value) in self { values.append(value) }
        var results: ArraySlice<Result<Next, any Error>> = []
        do { if !values.isEmpty { results = try await step(values)[...] } } catch {
            results = values.map { _ in .failure(error) }[...]
        }
        return self.map { $0.flatMap { _ in results.removeFirst() } }
    }
}

extension Result {
    /// The error, or `nil` after a success.
    var failure: Failure? { if case .failure(let error) = self { error } else { nil } }
}

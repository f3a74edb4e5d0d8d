import Catalog
import ObjectAccess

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

    /// Takes a batch through a step, and repeats that once for the elements that have failed
    /// without a refusal or a denial. Otherwise one timeout would undo hours of work.
    ///
    /// A single element gets no second try, since a client is often waiting for just that one.
    ///
    /// - Parameter step: As for `continuing`. It must be safe to repeat after an unknown outcome.
    package func tryingTwice<Next>(
        _ step: ([Element]) async throws -> [Result<Next, any Error>]
    ) async -> [Result<Next, any Error>] {
        var results = await self.map { Result<Element, any Error>.success($0) }.continuing(step)
        guard self.count > 1 else { return results }
        let failed = results.indices.filter { index in
            results[index].failure.map { !($0 is DriveRefusal || $0 is Denial) } ?? false
        }
        let again = await failed.map { Result<Element, any Error>.success(self[$0]) }
            .continuing(step)
        for (index, result) in zip(failed, again) { results[index] = result }
        return results
    }
}

extension Result {
    /// The error, or `nil` after a success.
    var failure: Failure? { if case .failure(let error) = self { error } else { nil } }
}

extension Array where Element: Sendable {
    /// Divides the elements into runs of at most `size`.
    func batches(of size: Int) -> some Sequence<[Element]> & Sendable {
        stride(from: 0, to: self.count, by: size).map {
            Array(self[$0..<Swift.min($0 + size, self.count)])
        }
    }

    /// Runs `work` for all elements at once, and returns the results in order.
    func concurrentResults<Value: Sendable>(
        _ work: @escaping @Sendable (Element) async throws(BackupError) -> Value
    ) async -> [Result<Value, BackupError>] {
        await withTaskGroup(of: (Int, Result<Value, BackupError>).self) { group in
            for (place, element) in self.enumerated() {
                group.addTask {
                    let result: Result<Value, BackupError>
                    do throws(BackupError) { result = .success(try await work(element)) } catch {
                        result = .failure(error)
                    }
                    return (place, result)
                }
            }
            var results = [Result<Value, BackupError>?](repeating: nil, count: self.count)
            for await (place, result) in group { results[place] = result }
            return results.compactMap { $0 }
        }
    }
}

/// Runs `body` as a task of `loop`, and returns what it returns.
package func on<Value: Sendable>(
    _ loop: any TaskExecutor, _ body: @escaping @Sendable () async throws -> Value
) async throws -> Value {
    try await withThrowingTaskGroup(of: Value.self) { group in
        group.addTask(executorPreference: loop) { try await body() }
        for try await value in group { return value }
        throw CancellationError()
    }
}

import ClusterClient
import DriveAccess
import IORuntime
import Primitives

/// The users of a cluster.
extension ClusterOperator {
    /// Works on accounts by the right of the operator.
    package func withAccounts<Value>(
        _ work: (Accounts, Instant) async throws(AccountError) -> Value
    ) async throws(OperatorError) -> Value {
        try await self.ask { () async throws(ClusterError) in
            try await self.cluster.refreshTables(by: self.deadline)
        }
        do throws(AccountError) {
            return try await work(
                Accounts(
                    environment: self.environment, cluster: self.cluster,
                    passwords: PasswordHashing(self.environment)), self.deadline)
        } catch {
            if case .cluster(let failure) = error { throw .cluster("\(failure)") }
            throw .refused("\(error)")
        }
    }
}

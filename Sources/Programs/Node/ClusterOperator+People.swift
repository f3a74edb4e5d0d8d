import ClusterClient
import DriveAccess
import IORuntime
import Primitives

/// The people of a cluster.
extension ClusterOperator {
    /// Works on accounts by the right of the operator.
    package func withAccounts<Value>(
        _ work: (Accounts, Instant) async throws(AccountFault) -> Value
    ) async throws(OperatorFault) -> Value {
        try await self.ask { () async throws(ClusterFault) in
            try await self.cluster.refreshTables(by: self.deadline)
        }
        do throws(AccountFault) {
            return try await work(
                Accounts(
                    environment: self.environment, cluster: self.cluster,
                    passwords: PasswordHashing(self.environment)), self.deadline)
        } catch {
            if case .cluster(let fault) = error { throw .cluster("\(fault)") }
            throw .refused("\(error)")
        }
    }
}

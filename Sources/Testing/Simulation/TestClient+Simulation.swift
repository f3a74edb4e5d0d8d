import APITesting
import Catalog
import Cryptography
import IORuntime
import Primitives
import SimulatedRuntime

extension TestClient<SimulatedCluster> {
    /// The record of `password`. It is cheap to check.
    package static var passwordRecord: PasswordRecord {
        let cost = Scrypt.Cost(costBits: 1, blockSize: 8, parallelism: 1)
        let key = Scrypt.derive(password: Array(Self.password.utf8), salt: [1], cost: cost)
        return PasswordRecord(salt: [1], costBits: 1, sha256: SHA256.hash(key ?? []))
    }

    /// Runs `exchange` on the client machine, or on `source`, for a caller on any loop. Returns
    /// `nil` if no complete response arrives.
    package func attempt(
        _ method: String, _ target: String, headers: HeaderList = [], body: [UInt8] = [],
        at address: SocketAddress, from source: SimulatedNode? = nil
    ) async -> APIResponse? {
        let response: APIResponse?? = await self.cluster.run(
            on: source ?? self.cluster.clientMachine, timeout: max(self.timeout, .seconds(40))
        ) {
            do {
                return try await self.exchange(
                    method, target, headers: headers, body: body, with: address,
                    from: source?.environment)
            } catch { return nil }
        }
        return response ?? nil
    }
}

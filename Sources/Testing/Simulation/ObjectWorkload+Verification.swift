import Catalog
import IORuntime
import Linearizability
import Primitives
import SimulatedRuntime

extension ObjectWorkload {
    private static let readAttempts = 5
    /// One in this many versions is read back.
    private static let versionsPerCheck = 8

    /// Reads every object through every machine, and checks the histories. An object that is
    /// unreadable now is lost.
    package func verify(through machines: [SimulatedNode]) async throws {
        for key in self.keys {
            for machine in machines {
                try await self.retry { _ in
                    var failure = await self.get(key, through: machine)
                    if failure == nil { failure = await self.s3Get(key, through: machine) }
                    return failure.map { "\(key) through \(machine.name): \($0)" }
                }
            }
        }
        for machine in machines { await self.checkListing(through: machine) }
        let versions = self.versions
        for index in stride(from: 0, to: versions.count, by: Self.versionsPerCheck) {
            try await self.retry { attempt in
                await self.failure(
                    reading: versions[index], through: machines[attempt % machines.count])
            }
        }
        self.checkHistories()
    }

    /// Repeats a read until it returns no failure, and records the last one otherwise.
    private func retry(_ read: (_ attempt: Int) async -> String?) async throws {
        for attempt in 1...Self.readAttempts {
            guard let failure = await read(attempt) else { return }
            if attempt == Self.readAttempts { return self.recordViolation(failure) }
            try await self.client.cluster.simulator.loop.sleep(for: .seconds(1))
        }
    }

    /// Checks that a listing has exactly the readable objects. No write may be in flight.
    private func checkListing(through machine: SimulatedNode) async {
        let expected = self.history.operations.compactMap { key, operations -> ObjectKey? in
            let last = operations.last { $0.action == .get }
            guard case .read(.some) = last?.outcome else { return nil }
            return key
        }
        switch await self.client.list(through: machine) {
        case .success(let keys) where keys == expected: break
        case .success(let keys):
            self.recordViolation("listing through \(machine.name): \(keys), expected \(expected)")
        case .failure(let error): self.recordViolation("listing through \(machine.name): \(error)")
        case nil: self.recordViolation("listing through \(machine.name): no response")
        }
    }

    private func checkHistories() {
        for (key, operations) in self.history.operations {
            switch LinearizabilityChecker.check(operations) {
            case .linearizable: break
            case .undecided: self.recordViolation("\(key): the checker reached its step limit")
            case .notLinearizable:
                let part = LinearizabilityChecker.offendingPart(of: operations).map {
                    "\($0.call)-\($0.end) \($0.action): \($0.outcome)"
                }
                self.recordViolation("\(key): not linearizable: \(part.joined(separator: "; "))")
            }
        }
    }
}

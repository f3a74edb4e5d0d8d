import Catalog
import ClusterClient
import Cryptography
import IORuntime
import Primitives

/// Creates many users, each with a drive and its own key, by the commands that an edge submits.
///
/// It saves what would make a million of them take a day: all share one password record, at
/// scrypt's lowest cost. It also skips the audit log, and the check that no bucket or access key
/// has an owner of that name. So it is only for clusters that exist to be measured.
struct UserLoader: Sendable {
    static let maxListBytes = 1 << 30
    private static let userTimeout: Duration = .seconds(60)
    private static let usersPerProgressLine = 20_000

    /// Each line has a user name, and optionally a space and a display name.
    private let lines: [ArraySlice<UInt8>]
    private let password: PasswordRecord
    private let cluster: ClusterClient
    private let environment: any Environment

    init(
        list: [UInt8], password: String, cluster: ClusterClient, environment: any Environment
    ) throws {
        let salt = environment.randomBytes(16)
        let cost = Scrypt.Cost(costBits: 1, blockSize: 8, parallelism: 1)
        guard let key = Scrypt.derive(password: Array(password.utf8), salt: salt, cost: cost) else {
            throw BenchError(description: "couldn't hash the password")
        }
        self.lines = list.split(separator: UInt8(ascii: "\n"))
        self.password = PasswordRecord(
            salt: salt, costBits: cost.costBits, sha256: SHA256.hash(key))
        self.cluster = cluster
        self.environment = environment
    }

    /// Creates users until the list or `span` ends. The report counts the leading lines that are
    /// done, so that another run can continue after them.
    ///
    /// - Throws: At the first user who couldn't be created.
    func run(clients: Int, span: Duration) async throws -> BenchReport {
        let processorBefore = ProgramEnvironment.processorTime
        let start = self.environment.now
        let nextLine = OperationCount()
        let tally = try await withThrowingTaskGroup(of: BenchTally.self) { group in
            for _ in 0..<clients {
                group.addTask { try await self.client(nextLine, from: start, until: start + span) }
            }
            var sum = BenchTally()
            for try await tally in group { sum.add(tally) }
            return sum
        }
        return BenchReport(
            operation: "users", valueBytes: 0, clients: clients, tally: tally,
            elapsed: self.environment.now - start,
            processorTime: ProgramEnvironment.processorTime - processorBefore)
    }

    private func client(
        _ nextLine: OperationCount, from start: Instant, until end: Instant
    ) async throws -> BenchTally {
        var tally = BenchTally()
        while self.environment.now < end, !Task.isCancelled {
            let (index, before) = (nextLine.next(), self.environment.now)
            guard index < self.lines.count else { break }
            if index > 0, index % Self.usersPerProgressLine == 0 {
                let seconds = (before - start).wholeNanoseconds / 1_000_000_000
                Terminal.write("\(index) of \(self.lines.count) users, \(seconds) s\n", to: .errors)
            }
            try await self.create(self.lines[index], deadline: before + Self.userTimeout)
            tally.record(.done, took: self.environment.now - before)
        }
        return tally
    }

    private func create(_ line: ArraySlice<UInt8>, deadline: Instant) async throws {
        let fields = line.split(separator: UInt8(ascii: " "), maxSplits: 1)
        guard let field = fields.first, let name = UserName(String(repairing: field)) else {
            throw BenchError(description: "invalid user name in '\(String(repairing: line))'")
        }
        let key = try await self.cluster.generateBucketKey(for: name.drive, deadline: deadline)
        let create = CreateUser(
            name: name, isAdministrator: false, password: self.password, wrappedKey: key.bytes)
        let outcome = try await self.cluster.submitIdempotent(create, deadline: deadline)
        // An interrupted run may have created the user.
        guard outcome == .userCreated || outcome == .nameTaken else {
            throw BenchError(description: "couldn't create \(name): \(outcome)")
        }
        guard fields.count == 2 else { return }
        var changes = UserChanges()
        changes.displayName = String(repairing: fields[1])
        let change = ChangeUser(name, changes)
        guard try await self.cluster.submitIdempotent(change, deadline: deadline) == .userChanged
        else { throw BenchError(description: "\(name) is taken by a team or a bucket") }
    }
}

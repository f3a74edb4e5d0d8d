import Catalog
import ClusterClient
import Cryptography
import DriveAccess
import IORuntime
import Primitives
import Telemetry

/// Says where the initial values differ from the cluster, which they never change.
///
/// An operator whose secret has leaked edits `HOLDFAST_INITIAL_SECRET_KEY` and restarts, as other
/// servers allow. The leaked secret still works. Applying the new one isn't safe either: a node
/// with an old copy of the settings would bring a revoked secret back.
///
/// Every difference is logged. It also fails `setting_ignored` for as long as the credential that
/// the setting was meant to replace still works. Values that were merely left in place after
/// `holdfast key revoke`, or after a change of password, are no difference.
struct InitialValueReview: Sendable {
    /// A setting without effect.
    private struct Finding: Equatable {
        let reason: String
        /// Whether a credential works that the operator probably believes to be replaced.
        var isDangerous = false
    }

    /// The pauses between two reviews, while a finding is dangerous or the cluster doesn't answer.
    private static let pausesPerReview = 5

    let startup: NodeStartup
    let cluster: ClusterClient

    private var environment: any Environment { self.startup.environment }
    private var deadline: Instant { self.environment.now + self.cluster.settings.callTimeout }

    /// Reviews until nothing dangerous is left, or `pause` returns `false`.
    ///
    /// - Parameter report: Receives the dangerous findings of each review.
    func run(pause: () async -> Bool, report: ([String]) -> Void) async {
        let key = await self.read(InitialValues.readKey) ?? nil
        let buckets = await self.read(InitialValues.readBuckets) ?? []
        let password = await self.read(InitialValues.readPassword) ?? nil
        var (logged, isPasswordChanged) = ([Finding](), Bool?.none)
        while true {
            do {
                if isPasswordChanged == nil {
                    isPasswordChanged = try await self.differsFromFirst(password)
                }
                let all: [Finding?] = [
                    try await self.review(key), try await self.review(buckets),
                    isPasswordChanged == true ? try await self.reviewPassword() : nil,
                ]
                let findings = all.compactMap { $0 }
                for finding in findings where !logged.contains(finding) { self.log(finding.reason) }
                logged = findings
                report(findings.filter(\.isDangerous).map(\.reason))
                guard findings.contains(where: \.isDangerous) else { return }
            } catch {
                self.startup.logger.debug(
                    "cannot review the initial values", ["reason": "\(error)"])
            }
            for _ in 0..<Self.pausesPerReview { guard await pause() else { return } }
        }
    }

    /// Returns a value, or logs why it can't. A member runs without its initial values.
    private func read<Value: Sendable>(
        _ reader: @escaping @Sendable (InitialSettings, any FileSystem) throws -> Value
    ) async -> Value? {
        let settings = self.startup.options.initial
        do { return try await self.environment.withFiles { try reader(settings, $0) } } catch {
            self.log("\(error)")
            return nil
        }
    }

    private func log(_ reason: String) {
        self.startup.logger.warning(
            "setting ignored",
            ["reason": reason, "hint": "Initial values apply only when the cluster is created."])
    }

    private func review(_ key: InitialValues.Key?) async throws -> Finding? {
        guard let key, let id = AccessKeyID(key.id) else { return nil }
        // The secret stays here: the key's group only checks a signature.
        let text = Array("initial value".utf8)
        let signature = HMACSHA1.authenticate(text, key: Array(key.secret.utf8))
        switch try await self.cluster.checkSigV2(
            of: id, over: text, signature: signature, deadline: self.deadline)
        {
        case .valid: return nil
        case .invalid:
            return Finding(
                reason: "HOLDFAST_INITIAL_SECRET_KEY isn't the secret of access key \(id), whose "
                    + "old secret still works; see holdfast key revoke", isDangerous: true)
        case .unknownKey:
            let first = self.startup.identity.bootstrap?.firstAccessKey.id
            guard first != id else { return nil }
            let reason = "HOLDFAST_INITIAL_ACCESS_KEY isn't an active access key"
            guard let first,
                try await self.cluster.query(AccessKeyQuery(first), deadline: self.deadline)
                    .found?.state == .active
            else { return Finding(reason: reason + "; see holdfast key create") }
            return Finding(
                reason: reason + ", and the first key, \(first), still works; see holdfast key "
                    + "revoke", isDangerous: true)
        }
    }

    private func review(_ buckets: [BucketName]) async throws -> Finding? {
        let created = self.startup.identity.buckets.map(\.name)
        var missing: [String] = []
        for name in buckets where !created.contains(name) {
            let found = try await self.cluster.query(BucketQuery(name), deadline: self.deadline)
            if found.found == nil { missing.append("\(name)") }
        }
        guard !missing.isEmpty else { return nil }
        return Finding(
            reason: "HOLDFAST_INITIAL_BUCKETS doesn't create \(missing.joined(separator: ", ")); "
                + "see holdfast help bucket")
    }

    /// Returns whether the cluster began with another password. Only nodes that have a copy of the
    /// founders' files can tell, because no query returns a password's hash.
    private func differsFromFirst(_ password: String?) async throws -> Bool {
        guard let password else { return false }
        guard let first = self.startup.identity.administrator?.password else { return true }
        let key = try await PasswordHashing(self.environment).key(
            of: password, salt: first.salt, costBits: first.costBits)
        return SHA256.hash(key) != first.sha256
    }

    private func reviewPassword() async throws -> Finding {
        let name = NewCluster.administrator
        let user = try await self.cluster.query(UserQuery(name), deadline: self.deadline).found
        let reason = "HOLDFAST_INITIAL_ADMIN_PASSWORD doesn't change the password of \(name)"
        // Each new password gets a new salt.
        guard let salt = self.startup.identity.administrator?.password?.salt,
            user?.isActive == true, user?.password?.salt == salt
        else { return Finding(reason: reason) }
        return Finding(
            reason: reason + ", whose first password still works; see holdfast user reset",
            isDangerous: true)
    }
}

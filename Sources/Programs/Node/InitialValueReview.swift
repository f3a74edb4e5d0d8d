import Catalog
import ClusterClient
import Cryptography
import DriveAccess
import IORuntime
import MetaNode
import Primitives
import Telemetry

/// Applies a changed initial secret, and says where the initial values differ from the cluster.
///
/// An operator whose secret has leaked edits `HOLDFAST_INITIAL_SECRET_KEY` and restarts, as other
/// servers allow. But a node with an old copy of the settings must not bring a revoked secret back,
/// nor undo a password that its user has chosen. So a value takes effect only if:
///
/// - this node's `InitialValueHistory` has a last value, and never had this one, and
/// - the credential is still that last value, or the one with which the cluster began.
///
/// Nothing is ever enabled or created. Every difference is logged. It also fails `setting_ignored`
/// for as long as the credential that the setting was meant to replace still works. Values that
/// were merely left in place after `holdfast key revoke`, or after a change of password, are no
/// difference.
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
    /// - Parameter report: Receives the dangerous findings of each review, or `nil` if it failed.
    func run(pause: () async -> Bool, report: ([String]?) -> Void) async {
        let key = await self.read(InitialValues.readKey) ?? nil
        let buckets = await self.read(InitialValues.readBuckets) ?? []
        let password = await self.read(InitialValues.readPassword) ?? nil
        var logged: [Finding] = []
        while true {
            do {
                let all: [Finding?] = [
                    try await self.review(key), try await self.review(buckets),
                    try await self.review(password: password),
                ]
                let findings = all.compactMap { $0 }
                for finding in findings where !logged.contains(finding) { self.log(finding.reason) }
                logged = findings
                report(findings.filter(\.isDangerous).map(\.reason))
                guard findings.contains(where: \.isDangerous) else { return }
            } catch {
                report(nil)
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
        self.startup.logger.warning("setting ignored", ["reason": reason])
    }

    // MARK: History

    private func history() async throws -> InitialValueHistory {
        try await self.environment.withFiles {
            try InitialValueHistory(in: self.startup.options.identityDirectory, $0)
        }
    }

    private func save(_ history: InitialValueHistory) async throws {
        try await self.environment.withFiles {
            try history.write(into: self.startup.options.identityDirectory, $0)
        }
    }

    /// Returns why a value that isn't the last one can't take effect, if so.
    private func obstacle(to variable: String, isFormer: Bool) -> Finding? {
        if isFormer {
            return Finding(
                reason: "\(variable) has a former value, which never takes effect again",
                isDangerous: true)
        }
        guard self.cluster.versions?.current ?? .first < .release04 else { return nil }
        return Finding(
            reason: "the new \(variable) takes effect after holdfast upgrade confirm",
            isDangerous: true)
    }

    // MARK: The access key

    /// The secret stays here: the key's group only checks a signature.
    private func check(_ signature: [UInt8], of id: AccessKeyID) async throws -> SigV2CheckResult {
        try await self.cluster.checkSigV2(
            of: id, over: InitialValueHistory.signedText, signature: signature,
            deadline: self.deadline)
    }

    /// The signature of the secret with which the cluster began, if this node can still unwrap it.
    private var firstSignature: [UInt8]? {
        guard let key = self.startup.identity.bootstrap?.firstAccessKey else { return nil }
        do {
            let secret = try self.startup.identity.masterKeys?.unwrap(
                key.wrappedSecret, context: MetaSecrets.Context.accessKey(key.id))
            return secret.map(InitialValueHistory.signature)
        } catch { return nil }
    }

    /// Replaces the key's secret if that has one of the signatures, and returns whether it did.
    private func replaceSecret(
        of id: AccessKeyID, signing expected: [[UInt8]], with secret: String
    ) async throws -> Bool {
        for signature in expected {
            guard case .valid = try await self.check(signature, of: id) else { continue }
            let made = try await self.cluster.generate(
                .existing(.accessKey(id), secret: Array(secret.utf8)), deadline: self.deadline)
            let outcome = try await self.cluster.submitIdempotent(
                ReplaceAccessSecret(of: id, with: made.wrapped), deadline: self.deadline)
            guard outcome == .accessKeyStateSet else { return false }
            self.startup.logger.info("replaced the secret of the initial access key")
            return true
        }
        return false
    }

    private func review(_ key: InitialValues.Key?) async throws -> Finding? {
        guard let key, let id = AccessKeyID(key.id) else { return nil }
        let signature = InitialValueHistory.signature(of: Array(key.secret.utf8))
        let result = try await self.check(signature, of: id)
        var history = try await self.history()
        var isReplaced = false
        if case .invalid = result, let last = history.keys.last, last != signature {
            let isFormer = history.keys.contains(signature) || signature == self.firstSignature
            if let found = self.obstacle(to: "HOLDFAST_INITIAL_SECRET_KEY", isFormer: isFormer) {
                return found
            }
            let expected = [last, self.firstSignature].compactMap { $0 }
            isReplaced = try await self.replaceSecret(of: id, signing: expected, with: key.secret)
            // Another node may have been faster. Otherwise the next review tries again.
            if case .valid = try await self.check(signature, of: id) { isReplaced = true }
        }
        if case .valid = result {
            // A node that has joined since doesn't know the former values, and may have set one.
            guard history.keys.last == signature || !history.keys.contains(signature) else {
                return Finding(
                    reason: "a former HOLDFAST_INITIAL_SECRET_KEY works again; set a new value",
                    isDangerous: true)
            }
            isReplaced = true
        }
        if history.keys.isEmpty || isReplaced, history.keys.last != signature {
            history.keys.append(signature)
            try await self.save(history)
        }
        switch result {
        case .valid: return nil
        case .invalid where isReplaced: return nil
        case .invalid:
            return Finding(
                reason: "HOLDFAST_INITIAL_SECRET_KEY isn't the secret of access key \(id), which "
                    + "has another that works; set a new value, or see holdfast key revoke",
                isDangerous: true)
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

    // MARK: Buckets and the password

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

    /// Returns the record that `password` has with the salt and cost of another.
    private func hash(_ password: String, like other: PasswordRecord) async throws -> PasswordRecord
    {
        let key = try await PasswordHashing(self.environment).key(
            of: password, salt: other.salt, costBits: other.costBits)
        return PasswordRecord(salt: other.salt, costBits: other.costBits, sha256: SHA256.hash(key))
    }

    private func replacePassword(_ expected: [PasswordRecord], with new: PasswordRecord)
        async throws -> Bool
    {
        let command = ReplacePassword(expected, of: NewCluster.administrator, with: new)
        return try await self.cluster.submitIdempotent(command, deadline: self.deadline)
            == .passwordSet
    }

    private func review(password: String?) async throws -> Finding? {
        guard let password else { return nil }
        let (name, variable) = (NewCluster.administrator, "HOLDFAST_INITIAL_ADMIN_PASSWORD")
        let user = try await self.cluster.query(UserQuery(name), deadline: self.deadline).found
        // A query returns a password's salt, but not its hash.
        guard let present = user?.password else { return nil }
        let first = self.startup.identity.administrator?.password
        var own = try await self.hash(password, like: present)
        var history = try await self.history()
        var place: Int?
        for (index, known) in history.passwords.enumerated().reversed() where place == nil {
            let same = known.salt == own.salt ? own : try await self.hash(password, like: known)
            if same == known { place = index }
        }
        var finding: Finding?
        if let last = history.passwords.last, place != history.passwords.count - 1 {
            var isFormer = place != nil
            // The history may have begun later, with the first start of release 0.4.
            if !isFormer, let first, own != first {
                isFormer = try await self.hash(password, like: first) == first
            }
            if let found = self.obstacle(to: variable, isFormer: isFormer) { return found }
            let fresh = try await PasswordHashing(self.environment).record(of: password)
            if try await self.replacePassword([last, first].compactMap { $0 }, with: fresh) {
                own = fresh
                self.startup.logger.info("replaced the initial password")
            } else if try await !self.replacePassword([], with: own) {
                // That changes nothing, and succeeds only if another node was faster.
                finding = Finding(
                    reason: "\(variable) doesn't replace a password that \(name) chose")
            }
        }
        if place == nil {
            history.passwords.append(own)
            try await self.save(history)
        }
        // Each new password gets a new salt.
        guard user?.isActive == true, own.salt == first?.salt, own != first else { return finding }
        return Finding(
            reason: "\(variable) isn't the password of \(name), whose first one still works; set a "
                + "new value, or see holdfast user reset", isDangerous: true)
    }
}

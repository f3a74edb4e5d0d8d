import Catalog
import ClusterClient
import IORuntime
import Primitives

/// The cluster's configuration.
extension Accounts {
    package func config() async throws -> ClusterConfig {
        try await self.cluster.config(deadline: self.deadline)
    }

    /// Encrypts the URLs of event targets that release 0.3.0 has stored in the clear.
    package func encryptEventTargets() async throws {
        let lines = try await self.config()[.bucketEvents]["targets"]
        guard !EventTarget.hidingPaths(in: lines).urls.isEmpty else { return }
        try await self.change(.bucketEvents, ["targets": lines])
    }

    /// Changes some fields of a section, all or none.
    ///
    /// - Parameter changes: The new values, including the secret in plain text. An empty one
    ///   restores the default.
    /// - Throws: `ConfigProblem` if a value, or the result, is invalid.
    package func change(_ section: ConfigSection, _ changes: [String: String]) async throws {
        // The command checks this too, but can't carry values that are too long.
        if let problem = section.problem(with: changes) { throw problem }
        var (changes, urls) = (changes, [(name: EventTarget, url: String)]())
        if section.name == ConfigSection.bucketEvents.name, let lines = changes["targets"],
            try await self.cluster.hasReached(.release04, by: self.deadline)
        {
            (changes["targets"], urls) = EventTarget.hidingPaths(in: lines)
            guard urls.count <= EventTarget.maxCount else { throw EventTarget.tooMany }
        }
        let field = section.secretField?.name
        let secret = field.flatMap { changes[$0] } ?? ""
        // A new secret must not be among the plain values. An empty one stays there, since that is
        // how a field is reset.
        var change = ChangeConfig(
            section.name, values: changes.filter { $0.key != field || secret.isEmpty })
        let names = changes.keys.sorted().joined(separator: ", ")
        let events =
            names.isEmpty ? [] : self.events(.configChanged, name: section.name, [.changed: names])
        // A secret is stored wrapped by the master key. If that key is rotated in between, the
        // command answers `.wrongMasterKey`, and the secret must be wrapped again.
        for _ in 0..<Self.wrappingAttempts {
            if !secret.isEmpty {
                change.wrappedSecret = try await self.wrap(secret, inRow: section.name)
            }
            for (name, url) in urls {
                change.wrappedURLs[name.rowName] = try await self.wrap(url, inRow: name.rowName)
            }
            switch try await self.submit(change, recording: events, on: .configChanged) {
            case .configChanged: return
            case .invalidConfig(let problem): throw problem
            case .wrongMasterKey: continue
            case .limitReached: throw AccountError.masterKeyRotating
            }
        }
        throw AccountError.masterKeyRotating
    }

    private func wrap(_ secret: String, inRow name: String) async throws -> [UInt8] {
        try await self.cluster.generate(
            .existing(.config(name), secret: Array(secret.utf8)), deadline: self.deadline
        ).wrapped
    }

    /// Has all files scanned again.
    ///
    /// - Throws: `ConfigProblem` if scanning is off.
    package func requestRescan() async throws {
        guard try await self.cluster.driveRules(deadline: self.deadline).clamd != nil else {
            throw ConfigProblem("clamd", "Virus scanning is off")
        }
        let events = self.events(
            .configChanged, name: ConfigSection.scanning.name, [.changed: "rescan"])
        _ = try await self.submit(RequestRescan(), recording: events, on: .workRecorded)
    }

    /// Releases blocked content, and records that in the administrator's audit log too. Returns
    /// `false` if there is no such finding.
    package func release(_ command: ReleaseFinding) async throws -> Bool {
        let events = self.events(.released, name: command.id.drive.text, [:])
        let outcome = try await self.submit(command, recording: events, on: .findingReleased)
        return outcome == .findingReleased
    }

    /// Tests a section as it is saved. This takes up to `ConfigTestRequest.timeout` longer than the
    /// deadline.
    package func test(_ section: ConfigSection, input: String) async throws -> [ConfigFinding] {
        guard input.utf8.count <= ConfigField.maxTextBytes else {
            throw ConfigProblem("input", "At most \(ConfigField.maxTextBytes) bytes are allowed")
        }
        let token: String? =
            if case .signedInUser(let secret) = self.credential { secret } else { nil }
        let request = ConfigTestRequest(section: section.name, input: input, token: token)
        switch try await self.cluster.test(request, deadline: self.deadline) {
        case .findings(let findings): return findings
        case .forbidden: throw AccountError.forbidden
        }
    }
}

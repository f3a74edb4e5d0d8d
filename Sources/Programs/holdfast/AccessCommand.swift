import APIDocuments
import Catalog
import ClusterClient
import DriveAccess
import FileClient
import Gateway
import IORuntime
import Node
import Primitives
import Settings

/// `holdfast access`: explains why requests are allowed or denied.
enum AccessCommand {
    static let subcommand = Subcommand(
        name: "access", summary: BucketCommand.summary,
        help: """
            \(Self.verbs.usage(of: "access"))

            \(Self.verbs.summaries)

              ACTION             read, upload, write, delete, share, or e.g. s3:GetObject
              --user NAME        ask about a user
              --access-key ID    ask about an access key
              --link URL|ID      ask about a share link
              --anonymous        ask about a request without credentials
              --address IP       the client's address, for the conditions of a policy
              --dir DIR          ask as the operator, which is the default without a login.
                                 PATH then begins with the name of a drive or bucket

            Connection options: holdfast help connection

            """,
        verbs: Self.verbs, shared: ClientSettings.optionNames + ["dir"])

    private static let verbs: [Verb] = [
        Verb(
            "explain", "ACTION PATH [OPTIONS]",
            also: "[--user NAME] [--access-key ID] [--link URL] [--anonymous] [--address IP]",
            help: "say whether somebody may do this, and why; exits with 5 if not. Users can ask "
                + "about what they manage, and operators about anything",
            run: Self.explain),
        Verb(
            "denial", "[ID]",
            help:
                "show the rule that refused the request with this x-amz-request-id, or the latest "
                + "refusals. Only for operators",
            run: Self.showDenials),
    ]

    /// Enough for an election in each of the groups that an answer reads.
    private static let timeout: Duration = .seconds(30)

    private static func explain(_ call: Invocation) async throws {
        let answer = try await Self.answer(call)
        var lines = ["\(answer.allowed ? "allowed" : "denied"): \(answer.reason)"]
        lines += answer.details.map { "  \($0)" }
        if !answer.complete {
            lines.append("  this counts only what you can see; an operator can tell more")
        }
        Results.write(
            lines.map { TransferText.printable($0) }.joined(separator: "\n"),
            json: [
                "allowed": answer.allowed, "reason": answer.reason, "details": answer.details,
                "complete": answer.complete,
            ])
        try ExitStatus.check(answer.allowed ? ExitStatus.success : ExitStatus.denied)
    }

    private static func answer(_ call: Invocation) async throws -> AccessExplanationDocument {
        let (options, path) = (call.options, call.operands[1])
        var values: [String: String] = ["action": call.operands[0]]
        values["user"] = options.value("user")
        values["access_key"] = options.value("access-key")
        values["link"] = options.value("link").map(Self.linkID)
        values["anonymous"] = options.flag("anonymous") ? "true" : nil
        values["address"] = options.value("address")
        if let drives = try await Self.session(call) {
            values["path"] = try await drives.resolve(path).description
            _ = try await Self.checkingUsage { try AccessQuestion { values[$0] } }
            let question = values.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
            return try await drives.fetch(API.explainAccess(query: question, about: path))
        }
        values["path"] = path.hasBytePrefix("/") ? String(Substring(path.utf8.dropFirst())) : path
        return try await Self.checkingUsage {
            let question = try AccessQuestion { values[$0] }
            let cluster = try await call.cluster().cluster
            return try await AccessExplainer(forOperatorOf: cluster, in: call.environment)
                .answer(question, deadline: call.environment.now + Self.timeout)
        }
    }

    /// Returns the signed-in user's client, or `nil` to ask as the operator.
    private static func session(_ call: Invocation) async throws -> DriveClient? {
        if call.options.isGiven("dir") || call.options.isGiven("via") { return nil }
        do { return try await call.drives() } catch let error as CommandError {
            guard (try? call.options.clusterDirectory()) != nil else { throw error }
            return nil
        }
    }

    private static func checkingUsage<Value>(_ work: () async throws -> Value) async throws -> Value
    {
        do { return try await work() } catch let refusal as Refusal where refusal.field != nil {
            throw CommandError.usage("\(refusal.message) (see holdfast access --help)")
        }
    }

    /// Returns the ID of the link in a URL, so that its secret doesn't leave this machine.
    private static func linkID(_ text: String) -> String {
        let words = text.prefix { $0 != "?" && $0 != "#" }.splitBytes(separator: "/")
        let secret = words.map { String($0) }.first { BearerToken($0)?.kind == .link }
        return secret.map { TokenHash(of: $0).id } ?? text
    }
}

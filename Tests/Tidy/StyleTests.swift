import Foundation
import TestSupport
import Testing

/// A pattern that the sources must not contain, the reason, and the paths that are exempt.
struct Ban: Sendable {
    let pattern: String
    let reason: String
    var allowedIn: [String] = []
    var onlyIn = ["Sources"]
}

let apiFolders = ["FilesAPI", "NextcloudAPI", "S3API", "SignedURLs", "WebDAV", "WebUI"].map {
    "Sources/Edge/\($0)"
}

/// The files that may create a `String` without the limits of `OutsideText`.
let uncheckedText = [
    "Testing/",
    // They apply the limits.
    "Base/Primitives/OutsideText.swift", "Core/Formats/JSONReader.swift",
    "Core/Formats/XMLReader.swift",
    // What is stored must stay as it is. Each field has a limit in bytes.
    "Base/Primitives/ByteReader.swift", "Base/Wire/DerivedCodecs.swift",
    "Edge/FilesAPI/Buckets/PublicAccess.swift",
    // They encode or escape, and nothing compares the result as a `String`, unless it is ASCII.
    "Base/Primitives/FoldedName.swift", "Base/Primitives/TextCodings.swift", "Base/Telemetry/",
    "Core/Formats/XMLWriter.swift", "Core/Mail/MailMessage.swift", "Edge/Gateway/RequestID.swift",
    "Edge/WebUI/ShareLinkPage", "Client/FileClient/Transfers/TransferText.swift",
    "Programs/holdfast/JSONLine.swift",
]

/// The only code that may create a `Subject`.
private let subjectSources = [
    // A credential, for its holder.
    "Edge/Gateway/Credentials/", "Edge/Gateway/Users/SessionUser.swift",
    "Core/Catalog/Drives/Sharing/ShareLink.swift", "Edge/DriveAccess/DriveAccess+ShareLinks.swift",
    // A user's stored job, webhook or mail, for that user.
    "Edge/DriveAccess/DriveJobs.swift", "Cluster/Integrations/Webhooks/WebhookDispatch.swift",
    "Cluster/Integrations/Mail/MailComposer.swift",
    // They work out what somebody may do, or name them in a log, and do nothing as them.
    "Core/Catalog/Drives/Subject.swift", "Core/Catalog/Drives/FileVersionsQuery.swift",
    "Core/Catalog/Drives/Claims/HeldClaims.swift",
    "Core/Catalog/Drives/Audit/OpenEntry+Audit.swift",
    "Edge/Gateway/Explanations/AccessExplainer.swift",
    // The system's and the operator's own work, which has no user as its requester.
    "Edge/DriveAccess/BackgroundWork.swift", "Edge/DriveAccess/Search/TextIndexing.swift",
    "Programs/Backup/Restore/RestoreTarget.swift", "Testing/",
]

let bans: [Ban] = [
    Ban(
        pattern: #"\bTask\s*[({]|\bTask<.*>\s*[({]|Task\.detached|Task\.sleep|Task\.init"#,
        reason:
            "unstructured tasks leave the loop and the simulator: use loop.spawn and loop.sleep",
        allowedIn: ["Sources/Runtime/IORuntime/"]),
    Ban(
        pattern: #"import Dispatch|\bDispatchQueue\b|\bDate\(\)|\bThread\.|\busleep\(|\bsleep\(\d"#,
        reason: "time and threads come from Environment", allowedIn: ["Sources/Runtime/IORuntime/"]),
    Ban(
        pattern: #"\bfatalError\("#, reason: "use invariant or brokenInvariant",
        allowedIn: ["Sources/Base/Primitives/Invariant.swift"]),
    Ban(pattern: #"\btry!|\bas!"#, reason: "throw an error instead of trapping"),
    Ban(
        pattern: #"\.(split\(separator: |(first|last)Index\(of: |contains\()"[/.]""#
            + #"|\.hasPrefix\("([^"]*/"|\.)|\.hasSuffix\("[/.]|(\$0|first|last) [!=]= "/""#,
        reason: "a slash or dot can be part of a longer Character: use String+Bytes.swift"),
    Ban(
        pattern: #"(^\s*|return )\([\w.]+, [^=]*\bawait "#,
        reason: "with -O, Swift 6.3 can lose the tuple elements before an await: await first"),
    Ban(
        pattern: #"\brequest\.isSecure\b"#,
        reason: "it ignores the public URL: use exchange.isSecure",
        allowedIn: [
            "Sources/Edge/Gateway/APIExchange+Origin.swift",
            "Sources/Edge/EdgeNode/CacheNodeGate.swift",
            // It only tells requests apart, and an edge has one public URL.
            "Sources/Edge/Gateway/Leases/SessionKey.swift",
        ]),
    Ban(
        pattern: #"(Refusal|DAVProblem)\(\.(forbidden|unauthorized|wrongSignature)"#
            + #"|^\s*\.(forbidden|unauthorized), ("|code)|status: \.(forbidden|unauthorized)"#,
        reason: "a 401 or 403 is created from its Denial",
        allowedIn: ["Sources/Edge/Gateway/Refusals/Refusal+Denials.swift", "Sources/Client/"]),
    Ban(
        pattern: #"\bAuthorization\(|\.authori(zation|ty)\b|\b(Drive|Object)Access\(|\.asSystem\b"#
            + #"|\.clusterOperator\b"#,
        reason: "an API gets its services from Gateway.authorize", onlyIn: apiFolders),
    Ban(
        pattern: #"\b[lL]ease|\.cacheNode\b|CacheHeader|CacheRoute"#,
        reason: "the router decides about leases and cache nodes",
        // It reports on the cluster's nodes.
        allowedIn: ["Sources/Edge/FilesAPI/Users/ClusterOperations.swift"], onlyIn: apiFolders),
    Ban(
        pattern: #"@_spi\(Unrestricted\) import"#, reason: "use ReadPermission or ClusterView",
        allowedIn: [
            "Sources/Edge/DriveAccess/ReadPermission.swift",
            "Sources/Edge/Gateway/ClusterView.swift", "Sources/Testing/",
        ]),
    Ban(
        pattern: #"\bSubject(\.init)?\(|\bMembership\(\.|\bowner\.subject\b"#
            + #"|\b(Item|Drive|Thumbnail)Query\(.*\bfor: owner\)"#,
        reason: "only a credential creates a Subject: pass the requester's on, or use OwnerQueries",
        allowedIn: subjectSources.map { "Sources/\($0)" }),
    Ban(pattern: #"@testable"#, reason: "tests see what `package` shows"),
    Ban(
        pattern: #"@_spi\(Testing\) import"#, reason: "only its owner may change that state",
        allowedIn: ["Sources/Testing/"]),
    Ban(pattern: #"\b(TODO|FIXME|XXX|HACK)\b"#, reason: "nothing is left to do in the code"),
    Ban(
        pattern:
            #"(class|struct|enum|actor|protocol) \w*(Manager|Helper|Util|Utils|Service|Handler|Info|Data)\b"#,
        reason: "a type is named after what it is"),
    Ban(pattern: #"\bprint\("#, reason: "output goes through IORuntime or the log"),
    Ban(pattern: #"CheckedContinuation"#, reason: "it traps when a simulated crash drops its task"),
    Ban(
        pattern: #"\bHasher\b|\.hashValue\b"#, reason: "hashes differ between processes",
        allowedIn: [
            "Sources/Edge/Gateway/Leases/ReuseKey.swift", "Sources/Core/Formats/XMLElement.swift",
            "Sources/Core/Formats/Words/TermList.swift",
            "Sources/Runtime/IORuntime/Tenants/Tenant.swift",
            "Sources/Edge/ObjectAccess/Write/UploadMeter.swift",
            "Sources/Core/Catalog/Drives/DriveRows.swift",
        ]),
    Ban(
        pattern: #"\b(UTF(8|16|32)|ASCII)\.self|UnicodeScalarView|unicodeScalars(\.append| \+=)"#
            + #"|\bCharacter\(|String\((unsafeUninitialized|copying:|validating)"#,
        reason: "a String can take quadratic time: use String(checking:) or String(repairing:)",
        allowedIn: uncheckedText.map { "Sources/\($0)" }),
    Ban(
        pattern: #"(?i:u\{feff\}|0xfeff\b|0xef, 0xbb|0xff, 0xfe|0xfe, 0xff)"#,
        reason: "only DecodedText knows byte order marks: read a user's file with TypedText",
        allowedIn: [
            "Sources/Core/Formats/Words/DecodedText.swift",
            // They add one.
            "Sources/Edge/DriveAccess/Search/TextIndexing.swift", "Sources/Testing/",
        ]),
    Ban(
        pattern: #"String\((checking|repairing): try .*\bcontents\(|\(text: .*\.text\(of: "#,
        reason: "a user may have saved that file: read it with TypedText",
        // They read what only Holdfast writes.
        allowedIn: [
            "Sources/Runtime/IORuntime/FileSystem.swift", "Sources/Programs/Node/NodeSetup.swift",
        ]),
    Ban(
        pattern: #"firstRange\(of: .*\) [!=]= nil"#,
        reason: "that search is very slow: use containsBytes", allowedIn: ["Sources/Testing/"]),
    Ban(
        pattern: #"\bcString:"#, reason: "only the system's own text may bypass OutsideText",
        allowedIn: ["Sources/Runtime/", "Sources/Testing/"]),
]

struct StyleTests {
    @Test func `the sources contain no banned code`() throws {
        for ban in bans {
            // The prefix skips matches inside comments.
            let pattern = #"^(?:(?!(?:^|\s)//).)*?(?:\#(ban.pattern))"#
            let found = try SourceTree.search(pattern, in: ban.onlyIn, named: "*.swift")
                .filter { !(ban.allowedIn + [Self.plugin]).contains(where: $0.path.hasPrefix) }
            #expect(found == [], "\(ban.reason)")
        }
    }

    @Test func `every kind of credential is in the matrix of revocations`() throws {
        func search(_ pattern: String) throws -> [String] {
            try SourceTree.search(pattern, in: ["Sources"], named: "*.swift").map(\.text)
        }
        let types = try search(#"\b(struct|class|enum|actor|extension) [\w.]+:.*\bCredential\b"#)
            .compactMap { $0.firstMatch(of: #/(\w+):/#).map { String($0.1) } }
        // Counting `verify` finds a conformance that is spelled otherwise. The protocol has one.
        try #expect(search(#"\bsince \w+: Identity<"#).count == types.count + 1)
        let matrix = try Checkout.text("Tests/Edge/GatewayTests/RevocationProbe.swift")
        #expect(
            types.filter { !matrix.contains(": \"\($0)\"\n") } == [],
            "add a case to RevocationProbe.Credential, with the type as its verifier")
    }

    /// Each `withLock` would wrap the closure in two more thunks, so that it grows without bound.
    @Test func `a mutex holds a closure only inside a struct`() throws {
        var functionTypes = ["->"]
        for path in Set(try SourceTree.search("typealias", in: ["Sources"]).map(\.path)) {
            let aliases = try Checkout.text(path).components(separatedBy: "typealias ").dropFirst()
            functionTypes += aliases.compactMap { $0.prefixMatch(of: #/(\w+) =\s+@Sendable/#) }
                .map { #"\b\#($0.1)\??>"# }
        }
        let pattern = #"Mutex<[^\[=]*(\#(functionTypes.joined(separator: "|")))"#
        #expect(try SourceTree.search(pattern, in: ["Sources"], named: "*.swift") == [])
    }

    /// Swift 6.3 can take `nil` for a value if an optional struct has a weak property.
    @Test func `only classes have weak properties`() throws {
        for match in try SourceTree.search(#"\bweak (var|let)\b"#, in: ["Sources"]) {
            let lines = try Checkout.text(match.path).components(separatedBy: "\n")
            let indent = lines[match.line - 1].prefix { $0 == " " }
            let owner = lines.prefix(match.line).last { !$0.isEmpty && !$0.hasPrefix(indent) }
            #expect(owner?.contains("class ") == true, "\(match)")
        }
    }

    /// The build plugin runs in SwiftPM, not in a node.
    private static let plugin = "Sources/Web/Plugin/"

    @Test func `unchecked concurrency has its reason beside it`() throws {
        let pattern = #"@unchecked Sendable|nonisolated\(unsafe\)"#
        for match in try SourceTree.search(pattern, in: ["Sources"]) {
            let lines = try Checkout.text(match.path).components(separatedBy: "\n")
            #expect(lines.prefix(match.line).suffix(9).contains { $0.contains("//") }, "\(match)")
        }
    }

    @Test func `shell scripts stop at the first failure`() throws {
        let folders = ["ops", "cluster", "chaos", ".ci"]
        let scripts = try SourceTree.search("^#!/usr/bin/env bash", in: folders).map(\.path)
        let strict = try SourceTree.search("^set -euo pipefail", in: folders).map(\.path)
        #expect(scripts.count > 10)
        #expect(Set(scripts).subtracting(strict) == [])
    }

    @Test func `a missing tool fails a test instead of skipping it`() throws {
        let pattern = #"\.(enabled|disabled)\(\s*($|if:)|pytest\.(mark\.|importor)?skip"#
        let found = try SourceTree.search(pattern, in: ["Tests"]).filter {
            // Mounting needs root, which ops/check cannot install.
            !$0.path.hasSuffix("/Tier.swift") && !$0.text.contains("needs root")
        }
        #expect(found == [])
    }

    /// Such tests show that the checkers can still fail. The rule holds for whole files, because a
    /// helper may plant the bug.
    @Test func `continuous integration runs the tests that plant a bug`() throws {
        func files(with pattern: String) throws -> Set<String> {
            Set(try SourceTree.search(pattern, in: ["Tests"], named: "*Tests.swift").map(\.path))
        }
        let planting = try files(with: #"\b(PlantedBug|CommandBug|\w+\.Bug)\b|\bbug: \."#)
        #expect(planting.count > 5)
        #expect(try planting.intersection(files(with: #"(\(|^ +)\.full\b[,)]"#)) == [])
    }

    /// The suite's trait would win, and the test would silently run less often than it says.
    @Test func `no test is in an earlier tier than its suite`() throws {
        let tiers = Tier.allCases.map(\.rawValue)
        for suite in try SourceTree.search(#"^@Suite\(\.(ci|full|long)\b"#, in: ["Tests"]) {
            let earlier = tiers.prefix { !suite.text.contains("(.\($0)") }.joined(separator: "|")
            let rest = try Checkout.text(suite.path).components(separatedBy: "\n")[suite.line...]
            let body = rest.prefix { $0 != "}" }.joined()
            #expect(try !body.contains(Regex(#"@Test\(\s*\.(\#(earlier))\b"#)), "\(suite)")
        }
    }
}

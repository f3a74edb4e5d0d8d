import APIDocuments
import Catalog
import ClusterClient
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// What administrators do about virus scanning. They never see the names of others' files here.
enum ScanOperations {
    private static let noSuchFinding = Refusal(
        .notFound, code: "no-such-finding", "There is no such finding, or its verdict has changed")

    static func listFindings(_ request: FilesRequest) async throws -> FindingsDocument {
        let verdict = request.parameter("verdict") ?? "infected"
        guard verdict == "infected" || verdict == "not_scanned" else {
            throw Refusal.invalid("verdict", "verdict must be infected or not_scanned")
        }
        let page = try await RequestedPage<ScanFinding, KeySuffix>(request) { after, limit in
            try await request.cluster.findings(
                FindingsQuery(isInfected: verdict == "infected", after: after, limit: limit),
                deadline: request.deadline)
        }
        let findings = page.items.map { finding in
            FindingsDocument.Entry(
                id: finding.id.cursorText, fileID: "\(finding.id.drive):\(finding.item)",
                size: finding.sizeBytes, fromLink: finding.isFromStranger,
                foundAt: finding.id.time.map { ISOTime.text($0) },
                scan: ScanDocument(ScanStatus(finding.verdict, mayRead: false)))
        }
        return FindingsDocument(findings: findings, nextCursor: page.nextCursor)
    }

    static func release(_ request: FilesRequest) async throws {
        guard let id = try? FindingID(cursor: request.captures[0]),
            try await request.accounts.release(ReleaseFinding(id, by: try request.subject))
        else { throw Self.noSuchFinding }
    }

    static func rescan(_ request: FilesRequest) async throws {
        try await request.accounts.requestRescan()
    }
}

extension ScanDocument {
    init(_ status: ScanStatus) {
        self.init(
            verdict: status.verdict.name, readable: status.mayRead,
            signature: status.verdict.signature, reason: status.verdict.reason?.name)
    }
}

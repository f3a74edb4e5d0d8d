import APIDocuments
import ClusterClient
import Formats
import HTTPSyntax
import Primitives

/// Errors in the files API's format, which the download URLs of drives use too.
extension Refusal {
    /// The code of a refusal whose `details` are files to choose from.
    package static let ambiguousCode = "ambiguous-fingerprint"

    /// Returns the refusal as a problem document (RFC 9457). Its `type` ends with the error code.
    package func document(_ id: RequestID) -> ProblemDocument {
        // S3's message names a header that this API's clients don't send.
        let detail =
            self.kind == .wrongSignedDigest
            ? "The body doesn't have the declared SHA-256" : self.message
        let choices = self.code == Self.ambiguousCode ? self.details : nil
        return ProblemDocument(
            type: "https://holdfast.invalid/problems/\(self.code)", title: "\(self.status.phrase)",
            status: Int(self.status.rawValue), detail: detail, requestID: id.text,
            field: self.field, choices: choices?.map { .init(id: $0.name, path: $0.value) })
    }

    package static func invalid(_ field: String, _ message: String) -> Refusal {
        Refusal(.badRequest, code: "invalid", message, field: field)
    }

    /// Returns the refusal with the groups that don't answer, if that is its reason.
    package func naming(silentGroupsOf cluster: ClusterView) -> Refusal {
        var refusal = self
        if self.kind == .unavailable { refusal.message += cluster.outageNote }
        return refusal
    }
}

extension ClusterClient {
    /// Names the groups that this edge can't reach, for the end of a message. It may be empty.
    var outageNote: String {
        let silent = ([GroupID.system] + self.dataGroups).filter { self.isCutOff(from: $0) }
        return silent.isEmpty ? "" : " (no answer from metadata \(silent.phrase))"
    }
}

extension APIExchange {
    /// Sends an error response as a problem document.
    package func refuse(withProblem refusal: Refusal) async {
        if refusal.status == .unauthorized {
            self.extendHeaders { $0.addChecked("WWW-Authenticate", "Bearer realm=\"holdfast\"") }
        }
        await self.refuse(refusal, contentType: "application/problem+json") {
            refusal.document(self.id).json.line
        }
    }
}

import Catalog
import Gateway
import HTTPSyntax
import Primitives

/// The parameters of a query, decoded once.
package struct S3Query: Equatable, Sendable {
    package struct Parameter: Equatable, Sendable {
        package let name: String
        package let value: [UInt8]
    }

    package let parameters: [Parameter]

    /// Throws if something is not well encoded. A parameter without `=` has the empty value.
    ///
    /// - Parameter isPresigned: whether `x-amz-` parameters replace headers, and are left out here.
    package init(
        _ rawQuery: ArraySlice<UInt8>?, isPresigned: Bool = false
    ) throws(S3Refusal) {
        guard let rawQuery, !rawQuery.isEmpty else {
            self.parameters = []
            return
        }
        var parameters: [Parameter] = []
        for piece in QueryParameter.split(rawQuery) {
            guard let name = PercentCoding.decode(piece.name),
                let value = PercentCoding.decode(piece.value ?? []),
                let text = String(validating: name, as: UTF8.self)
            else { throw S3Refusal(.invalidURI) }
            if isPresigned, SignedParameters.isHeader(text) { continue }
            parameters.append(Parameter(name: text, value: value))
        }
        self.parameters = parameters
    }

    package func contains(_ name: String) -> Bool {
        self.parameters.contains { $0.name == name }
    }

    /// The value of a parameter; the first one if it is repeated.
    package func value(_ name: String) -> [UInt8]? {
        self.parameters.first { $0.name == name }?.value
    }

    /// The same as text. Throws if it is not UTF-8.
    package func text(_ name: String) throws(S3Refusal) -> String? {
        guard let value = self.value(name) else { return nil }
        guard let text = String(validating: value, as: UTF8.self) else {
            throw S3Refusal(.invalidArgument, "\(name) is not UTF-8")
        }
        return text
    }

    // MARK: Uploads

    /// Throws `NoSuchUpload` for a text that no upload can have as its id.
    package func uploadID() throws(S3Refusal) -> UploadID {
        guard let id = UploadID(text: try self.text("uploadId") ?? "") else {
            throw S3Refusal(.noSuchUpload)
        }
        return id
    }

    package func partNumber() throws(S3Refusal) -> PartNumber {
        guard let number = Int(try self.text("partNumber") ?? "").flatMap(PartNumber.init) else {
            throw S3Refusal(
                .invalidArgument, "Part number must be an integer between 1 and 10000, inclusive")
        }
        return number
    }

    // MARK: Unknown parameters

    /// Parameters that turn a request into another operation (Amazon S3 API Reference). To ignore
    /// one would answer another question than the client's.
    private static let subresources: Set<String> = [
        "accelerate", "acl", "analytics", "attributes", "cors", "delete", "encryption",
        "intelligent-tiering", "inventory", "legal-hold", "lifecycle", "location", "logging",
        "metadataConfiguration", "metadataTable", "metrics", "notification", "object-lock",
        "ownershipControls", "partNumber", "policy", "policyStatus", "publicAccessBlock",
        "replication", "requestPayment", "restore", "retention", "select", "select-type",
        "session", "tagging", "torrent", "uploadId", "uploads", "versioning", "versions",
        "website",
    ]

    /// For reads: ignores parameters that are not known to change the operation, as S3 does.
    func refuseSubresources(but known: Set<String>) throws(S3Refusal) {
        for parameter in self.parameters
        where Self.subresources.contains(parameter.name) && !known.contains(parameter.name) {
            throw Self.notImplemented(parameter)
        }
    }

    /// For writes: refuses every unknown parameter. Otherwise a newer client could overwrite an
    /// object when it meant to set one of its properties.
    func refuseAll(but known: Set<String>) throws(S3Refusal) {
        for parameter in self.parameters where !known.contains(parameter.name) {
            if Self.isAccompanying(parameter.name) { continue }
            throw Self.notImplemented(parameter)
        }
    }

    /// Signatures of either version, and parameters that clients add for themselves and for access logs:
    /// S3 ignores names that begin with `x-` (Amazon S3 User Guide, "Server access log format").
    private static func isAccompanying(_ name: String) -> Bool {
        SignedParameters.isOfSignature(name)
            || name.hasPrefix("x-") && !name.hasPrefix("x-amz-")
            || ["AWSAccessKeyId", "Expires", "Signature"].contains(name)
    }

    /// The version that the client names; nil: the current one.
    package func version() throws(S3Refusal) -> VersionName? {
        guard let text = try self.text("versionId") else { return nil }
        guard let version = VersionName(text) else {
            throw S3Refusal(.invalidArgument, "Invalid version id specified")
        }
        return version
    }

    private static func notImplemented(_ parameter: Parameter) -> S3Refusal {
        var refusal = S3Refusal(.notImplemented)
        refusal.details = [.init("Parameter", parameter.name)]
        return refusal
    }
}

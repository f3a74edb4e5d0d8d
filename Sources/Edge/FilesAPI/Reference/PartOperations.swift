import Catalog
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// Uploads in parts whose number and sizes only the client knows. The parts are those of S3.
enum PartOperations {
    private static func key(_ document: FilesDocument) throws(Problem) -> ObjectKey {
        let name = try document.requiredText("fileName")
        guard let key = ObjectKey(name), ItemPath(key: key) != nil, !name.hasByteSuffix("/") else {
            throw .invalid("fileName", "fileName must be the path of a file")
        }
        return key
    }

    private static func id(_ document: FilesDocument) throws(Problem) -> UploadID {
        guard let id = UInt64(try document.requiredText("uploadId"), radix: 16) else {
            throw Problem(DriveError.refused(.noSuchUpload))
        }
        return UploadID(rawValue: id)
    }

    /// `POST /api/initiate-upload {fileName}`.
    static func begin(_ request: FilesRequest) async throws(Problem) {
        let (user, key) = (try request.user, try self.key(try await request.document()))
        let id = try await mappingErrors { () throws(AccessError) in
            try await request.drives.bytes.openUpload(
                of: key, in: user.drive, attributes: ObjectAttributes(),
                deadline: request.exchange.deadline)
        }
        await request.respond(.ok, .object([Member("uploadId", .text(id.description))]))
    }

    /// `POST /api/get-presigned-url {fileName, uploadId, partNumber}`.
    static func sign(_ request: FilesRequest) async throws(Problem) {
        guard let session = request.signedIn?.session else { throw .notSignedIn }
        let document = try await request.document()
        let (key, id) = (try self.key(document), try self.id(document))
        guard let number = try document.number("partNumber"),
            let part = PartNumber(Int(clamping: number))
        else { throw .invalid("partNumber", "partNumber must be from 1 to 10,000") }
        let name = String(decoding: PercentCoding.encode(key.utf8), as: UTF8.self)
        let target = try await mappingErrors { () throws(DriveError) in
            try await SignedRequests(request.drives).sign(
                "PUT", "/api/parts/\(id)/\(part)", query: "fileName=\(name)",
                in: session.user.drive, for: session, lifetime: SignedRequests.uploadLifetime,
                deadline: request.exchange.deadline)
        }
        await request.respond(
            .ok, .object([Member("presignedUrl", .text(request.exchange.url(of: target)))]))
    }

    static func put(_ request: FilesRequest) async throws(Problem) {
        let drive = try request.subject.user.drive
        guard let id = UInt64(request.captures[0], radix: 16),
            let number = Int(request.captures[1]).flatMap({ PartNumber($0) }),
            let key = request.parameter("fileName").flatMap({ ObjectKey($0) })
        else { throw Problem(DriveError.refused(.noSuchUpload)) }
        let head = request.exchange.head
        let stated = try await mappingErrors { () throws(Refusal) in try PutOptions(head).stated }
        let body = ExchangeBody(request.exchange)
        let part: StoredPart
        do throws(AccessError) {
            part = try await request.drives.bytes.putPart(
                number, of: UploadID(rawValue: id), of: key, in: drive, body, stated: stated,
                on: request.exchange.loop, deadline: request.exchange.deadline)
        } catch { throw body.refusal.map { Problem($0) } ?? Problem(DriveError.access(error)) }
        await request.respond(.ok) { $0.add(etag: part.etag) }
    }

    /// `POST /api/complete-upload {fileName, uploadId, parts: [{PartNumber, ETag}]}`.
    static func complete(_ request: FilesRequest) async throws(Problem) {
        let user = try request.user
        let document = try await request.document(limitBytes: 1 << 20)
        let (key, id) = (try self.key(document), try self.id(document))
        let wanted = try self.parts(document)
        let result = try await mappingErrors { () throws(AccessError) in
            try await request.drives.bytes.completeUpload(
                id, of: key, in: user.drive, deadline: request.exchange.deadline
            ) { contents in Self.choose(wanted, from: contents) }
        }
        switch result {
        case .failure(let problem): throw problem
        case .success(let file):
            await request.respond(
                .ok,
                .object([
                    Member("status", .text("uploaded")), Member("size", .size(file.sizeBytes)),
                    Member("ETag", .text("\"\(file.etag)\"")),
                ]))
        }
    }

    private struct Part {
        let number: PartNumber
        let etag: String
    }

    private static func parts(_ document: FilesDocument) throws(Problem) -> [Part] {
        let limit = Int(CatalogLimits.partsPerUpload)
        var parts: [Part] = []
        for value in try document.list("parts", limit: limit) ?? [] {
            guard value.names != nil else { throw .invalid("parts", "Each part must be an object") }
            let part = FilesDocument(value)
            guard
                let number = try part.number("PartNumber").flatMap({ PartNumber(Int(clamping: $0)) }
                )
            else { throw .invalid("parts", "PartNumber must be from 1 to 10,000") }
            parts.append(
                Part(
                    number: number,
                    etag: try part.requiredText("ETag").replacing("\"", with: "")))
        }
        guard !parts.isEmpty else { throw .invalid("parts", "parts is missing") }
        parts.sort { $0.number < $1.number }
        for (part, next) in zip(parts, parts.dropFirst()) where part.number == next.number {
            throw .invalid("parts", "Part \(part.number) is there twice")
        }
        return parts
    }

    private static func choose(
        _ wanted: [Part], from contents: UploadContents
    ) -> Result<UploadCompletion, Problem> {
        let known = Dictionary(uniqueKeysWithValues: contents.parts.map { ($0.number, $0) })
        for part in wanted where known[part.number]?.etag.text != part.etag {
            return .failure(
                Problem(
                    .conflict, "incomplete",
                    "Part \(part.number) is missing, or it has other bytes", field: "parts"))
        }
        guard let tag = ObjectETag("\(contents.upload.id)-\(wanted.count)") else {
            return .failure(Problem(Refusal(.internalError)))
        }
        return .success(UploadCompletion(parts: wanted.map(\.number), etag: tag))
    }
}

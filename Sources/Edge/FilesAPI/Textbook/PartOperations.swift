import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// The textbook API's multipart uploads, whose part sizes only the client knows. They are S3
/// multipart uploads underneath.
enum PartOperations {
    private static func key(_ document: JSONBody) throws -> ObjectKey {
        let name = try document.requiredText("fileName")
        guard let key = ObjectKey(name), ItemPath(key: key) != nil, !name.hasByteSuffix("/") else {
            throw Refusal.invalid("fileName", "fileName must be the path of a file")
        }
        return key
    }

    private static func id(_ document: JSONBody) throws -> UploadID {
        guard let id = UInt128(try document.requiredText("uploadId"), radix: 16) else {
            throw Refusal(of: DriveRefusal.noSuchUpload)
        }
        return UploadID(rawValue: id)
    }

    /// `POST /api/initiate-upload {fileName}`.
    static func begin(_ request: FilesRequest) async throws {
        let (user, key) = (try request.user, try self.key(try await request.document()))
        let id = try await request.drives.objects.openUpload(
            of: key, in: user.drive, attributes: ObjectAttributes(), deadline: request.deadline)
        await request.respond(.ok, .object([Member("uploadId", .text(id.description))]))
    }

    /// `POST /api/get-presigned-url {fileName, uploadId, partNumber}`.
    static func sign(_ request: FilesRequest) async throws {
        let document = try await request.document()
        let (key, id) = (try self.key(document), try self.id(document))
        guard let number = try document.number("partNumber"),
            let part = PartNumber(Int(clamping: number))
        else { throw Refusal.invalid("partNumber", "partNumber must be from 1 to 10,000") }
        let name = String(decoding: PercentCoding.encode(key.utf8), as: UTF8.self)
        // The name needn't be signed, since the upload accepts only its own.
        let target = try await request.sign(
            [DriveURLs.Target("/api/parts/\(id)/\(part)")], UploadOperations.urlTerms(request))[0]
        let url = request.exchange.url(of: "\(target)&fileName=\(name)")
        await request.respond(.ok, .object([Member("presignedUrl", .text(url))]))
    }

    static func put(_ request: FilesRequest) async throws {
        let drive = try request.subject.user.drive
        guard let id = UInt128(request.captures[0], radix: 16),
            let number = Int(request.captures[1]).flatMap({ PartNumber($0) }),
            let key = request.parameter("fileName").flatMap({ ObjectKey($0) })
        else { throw Refusal(of: DriveRefusal.noSuchUpload) }
        var options = PutOptions()
        options.stated = try PutOptions(request.exchange.head).stated
        let body = ExchangeBody(request.exchange)
        let part: StoredPart
        do {
            part = try await DriveObjects(request.drives, for: request.subject).putPart(
                number, of: UploadID(rawValue: id), of: ObjectName(bucket: drive, key: key), body,
                options,
                on: request.exchange.loop, deadline: request.deadline)
        } catch { throw body.refusal ?? error }
        await request.respond(.ok) { $0.add(etag: part.etag) }
    }

    /// `POST /api/complete-upload {fileName, uploadId, parts: [{PartNumber, ETag}]}`.
    static func complete(_ request: FilesRequest) async throws {
        let user = try request.user
        let document = try await request.document(limitBytes: 1 << 20)
        let (key, id) = (try self.key(document), try self.id(document))
        let wanted = try self.parts(document)
        let store = DriveObjects(request.drives, for: try request.subject)
        let result = try await request.drives.objects.completeUpload(
            id, of: key, in: user.drive, through: store, on: request.exchange.loop,
            deadline: request.deadline
        ) { contents in Self.choose(wanted, from: contents) }
        switch result {
        case .failure(let refusal): throw refusal
        case .success(let file):
            await request.respond(
                .ok,
                .object([
                    Member("status", .text("uploaded")), Member("size", file.sizeBytes.json),
                    Member("ETag", .text("\"\(file.etag)\"")),
                ]))
        }
    }

    private struct Part {
        let number: PartNumber
        let etag: String
    }

    private static func parts(_ document: JSONBody) throws -> [Part] {
        let limit = Int(CatalogLimits.partsPerUpload)
        var parts: [Part] = []
        for value in try document.list("parts", limit: limit) ?? [] {
            guard value.names != nil else {
                throw Refusal.invalid("parts", "Each part must be an object")
            }
            let part = JSONBody(value)
            guard
                let number = try part.number("PartNumber").flatMap({ PartNumber(Int(clamping: $0)) }
                )
            else { throw Refusal.invalid("parts", "PartNumber must be from 1 to 10,000") }
            parts.append(
                Part(
                    number: number,
                    etag: try part.requiredText("ETag").replacing("\"", with: "")))
        }
        guard !parts.isEmpty else { throw Refusal.invalid("parts", "parts is missing") }
        parts.sort { $0.number < $1.number }
        for (part, next) in zip(parts, parts.dropFirst()) where part.number == next.number {
            throw Refusal.invalid("parts", "Part \(part.number) appears more than once")
        }
        return parts
    }

    private static func choose(
        _ wanted: [Part], from contents: UploadContents
    ) -> Result<UploadCompletion, Refusal> {
        let known = Dictionary(uniqueKeysWithValues: contents.parts.map { ($0.number, $0) })
        for part in wanted where known[part.number]?.etag.text != part.etag {
            return .failure(
                Refusal(
                    .conflict, code: "incomplete",
                    "Part \(part.number) is missing or has a different ETag", field: "parts"))
        }
        guard let tag = ObjectETag("\(contents.upload.id)-\(wanted.count)") else {
            return .failure(Refusal(.internalError))
        }
        return .success(UploadCompletion(parts: wanted.map(\.number), etag: tag))
    }
}

import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// The presigned API's multipart uploads, whose part sizes only the client knows. They are
/// open-ended `FileUpload`s, labeled with the name of their file.
enum PartOperations {
    private static func file(_ name: String) throws -> (name: String, path: ItemPath) {
        guard let key = ObjectKey(name), let path = ItemPath(key: key), !name.hasByteSuffix("/")
        else {
            throw Refusal.invalid("fileName", "fileName must be the path of a file")
        }
        return (name, path)
    }

    private static func id(_ text: String) throws -> UploadID {
        guard let id = UInt128(text, radix: 16) else {
            throw DriveRefusal.noSuchUpload
        }
        return UploadID(rawValue: id)
    }

    /// `POST /api/initiate-upload {fileName}`.
    static func begin(_ request: FilesRequest, _ body: Requests.NewMultipartUpload) async throws
        -> JSONValue
    {
        let (user, file) = (try request.user, try self.file(body.fileName))
        // An upload that is opened on the file that it replaces may use that file's quota.
        let query = ItemQuery(file.path, in: user.drive, for: try request.subject)
        let old = try await request.drives.objects.metadata.query(query, deadline: request.deadline)
        let path = old.found?.item.file == nil ? ItemPath() : file.path
        let id = try await request.uploads.open(
            FileUpload.Plan(label: file.name), to: path, in: user.drive, by: request.subject,
            createsParents: false, deadline: request.deadline
        ).id
        return ["uploadId": .text(id.description)]
    }

    /// `POST /api/get-presigned-url {fileName, uploadId, partNumber}`.
    static func sign(_ request: FilesRequest, _ body: Requests.PartURL) async throws -> JSONValue {
        let (file, id) = (try self.file(body.fileName), try self.id(body.uploadId))
        guard let part = PartNumber(Int(clamping: body.partNumber)) else {
            throw Refusal.invalid("partNumber", "partNumber must be from 1 to 10,000")
        }
        let name = String(repairing: PercentCoding.encode(Array(file.name.utf8)))
        // The name needn't be signed, since the upload accepts only its own.
        let target = try await request.sign(
            [DriveURLs.Target("/api/parts/\(id)/\(part)")], UploadOperations.urlOptions(request))[0]
        let url = request.exchange.url(of: "\(target)&fileName=\(name)")
        return ["presignedUrl": .text(url)]
    }

    static func put(_ request: FilesRequest) async throws {
        let drive = try request.subject.user.drive
        guard let id = UInt128(request.captures[0], radix: 16),
            let number = Int(request.captures[1]).flatMap({ PartNumber($0) }),
            let label = request.parameter("fileName")
        else { throw DriveRefusal.noSuchUpload }
        let name = UploadName(bucket: drive, id: UploadID(rawValue: id))
        let declared = try DeclaredBody(request.exchange.head)
        let body = ExchangeBody(request.exchange)
        let etag = try await request.uploads.store(
            number, of: name, label: label, body, declared: declared, by: request.subject,
            on: request.exchange.loop, deadline: request.deadline)
        request.exchange.extendHeaders { $0.add(etag: etag) }
        await request.respond(.ok)
    }

    /// `POST /api/complete-upload {fileName, uploadId, parts: [{PartNumber, ETag}]}`.
    static func complete(_ request: FilesRequest, _ body: Requests.MultipartCompletion) async throws
        -> JSONValue
    {
        let user = try request.user
        let (file, id) = (try self.file(body.fileName), try self.id(body.uploadId))
        let wanted = try self.parts(body.parts)
        let precondition = try request.precondition()
        let (uploads, name) = (request.uploads, UploadName(bucket: user.drive, id: id))
        if var parts = try await uploads.parts(of: name, deadline: request.deadline) {
            _ = try await uploads.upload(
                name, label: file.name, of: request.subject, deadline: request.deadline)
            try self.check(wanted, against: parts.kept)
            parts.keep(only: wanted.map(\.number))
            var target = DriveAccess.Upload(to: file.path, in: user.drive, by: try request.subject)
            target.createsParents = true
            target.precondition = precondition
            _ = try await uploads.complete(parts, as: target, on: request.exchange.loop)
        }
        // The recorded result also answers a client that repeats the call.
        let objects = request.drives.objects
        let state = try await objects.upload(
            id, of: OpenFileUpload.key, in: user.drive, deadline: objects.callDeadline)
        guard case .completed(let stored) = state else { throw DriveRefusal.noSuchUpload }
        let etag = JSONValue.text("\"\(stored.etag)\"")
        return ["status": "uploaded", "size": stored.size.json, "ETag": etag]
    }

    private struct Part {
        let number: PartNumber
        let etag: String
    }

    private static func parts(_ listed: [Requests.MultipartCompletion.Part]) throws -> [Part] {
        var parts = try listed.map { part in
            guard let number = PartNumber(Int(clamping: part.number)) else {
                throw Refusal.invalid("parts", "PartNumber must be from 1 to 10,000")
            }
            let etag = String(repairing: part.etag.utf8.filter { $0 != UInt8(ascii: "\"") })
            return Part(number: number, etag: etag)
        }
        guard !parts.isEmpty else { throw Refusal.missing("parts") }
        parts.sort { $0.number < $1.number }
        for (part, next) in zip(parts, parts.dropFirst()) where part.number == next.number {
            throw Refusal.invalid("parts", "Part \(part.number) appears more than once")
        }
        return parts
    }

    private static func check(_ wanted: [Part], against parts: [ListedPart]) throws {
        let known = Dictionary(uniqueKeysWithValues: parts.map { ($0.number, $0) })
        for part in wanted where known[part.number]?.etag.text != part.etag {
            throw Refusal(
                .conflict, code: "incomplete",
                "Part \(part.number) is missing or has a different ETag", field: "parts")
        }
    }
}

import Catalog
import Cryptography
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives

/// Uploads through links: whole files in a form, and for file requests, resumable parts. No
/// response reveals anything about the folder's content.
extension WebUI {
    /// Bounds the work of one request, like the size of any other batch. Each file is a command.
    private static let maxFilesPerForm = 1_000

    func uploadPage(of opened: ShareLinkVisit) async -> ShareLinkPage {
        let label = opened.link.options.role == .uploader ? opened.link.label : ""
        var page = await self.page(label.isEmpty ? "Upload files" : label, of: opened)
        page.verb = "Requested"
        return page
    }

    /// Throws `linkNotFound` if the link can no longer be used to upload.
    func checkAcceptsUploads(_ opened: ShareLinkVisit) async throws {
        let item = opened.link.item
        let refusal = try await self.hidingRefusals {
            try await opened.drive.refusalOfUpload(to: ItemPath(from: item.number))
        }
        guard refusal == nil || refusal == .quotaExceeded else { throw Self.linkNotFound }
    }

    // MARK: Forms

    func receiveFiles(_ opened: ShareLinkVisit) async throws {
        let (exchange, root) = (opened.exchange, opened.request.root)
        guard let files = FormFiles(exchange) else {
            throw Refusal(.invalidRequest, "Upload files as multipart/form-data")
        }
        var (names, stored) = ([String](), [Item]())
        try DeclaredChecksums(exchange.head.headers).requireOnly([])
        while let partName = try await Self.nextName(in: files) {
            // The fields come before the first file, and describe only that one.
            let fields = names.isEmpty ? files.fields : [:]
            let name = fields["filename"] ?? partName
            guard names.count < Self.maxFilesPerForm else {
                throw Refusal(
                    .invalidRequest,
                    "Only the first \(Self.maxFilesPerForm) files were uploaded. "
                        + "Upload the others separately")
            }
            var upload = DriveAccess.Upload(
                to: try Self.path(of: name, opened), in: opened.link.item.drive, by: opened.subject)
            upload.details.modifiedNanoseconds = Self.modificationTime(fields["modified_at"])
            if opened.link.options.role == .uploader {
                upload.details.sender = Self.sender(named: files.fields["sender"])
            }
            do {
                stored.append(try await opened.store(files, upload).item)
            } catch { throw Self.refusalForVisitor(error) }
            names.append(name)
        }
        let verdicts = try await opened.drive.verdicts.blockingVerdicts(onSent: stored)
        let page = await self.uploadPage(of: opened)
        await Self.respond(page.received(names, blockedBy: verdicts, at: root), exchange)
    }

    private static func nextName(in files: FormFiles) async throws -> String? {
        do {
            while let text = try await files.nextFile() {
                // An empty file input submits a form field with an empty file name.
                let name = text.splitBytes(separator: "/").last?.splitBytes(separator: "\\").last
                if let name { return String(name) }
            }
            return nil
        } catch BodyError.malformed(let reason) { throw Refusal(.invalidRequest, reason) }
    }

    // MARK: Parts

    /// Answers `PUT ?upload`, which starts or resumes an upload, and `PUT ?upload=ID&chunk=N`.
    ///
    /// All senders act as the link's creator, and upload IDs can be guessed. So an upload belongs
    /// to whoever knows the `Upload-Key` from which its resume key was derived.
    func receiveResumably(_ opened: ShareLinkVisit) async throws {
        let (request, exchange) = (opened.request, opened.exchange)
        guard let key = exchange.head.headers.first("upload-key"), key.count >= Self.minKeyBytes
        else {
            throw Refusal(
                .invalidRequest,
                "Upload-Key must have at least \(Self.minKeyBytes) random characters")
        }
        let hash = SHA256.hash(Array("file request".utf8) + opened.link.token.sha256 + key)
        // The prefix lets the drive find all unfinished uploads of one link, to abort them
        // together.
        let resumeKey = Array((opened.link.uploadPrefix + hash).prefix(hash.count))
        let document =
            if request["chunk"] == nil {
                try await self.openUpload(resumeKey, opened)
            } else {
                try await self.receivePart(resumeKey, opened)
            }
        await Self.send(document, exchange)
    }

    private static let minKeyBytes = 32

    private func openUpload(
        _ resumeKey: [UInt8], _ opened: ShareLinkVisit
    ) async throws -> JSONValue {
        let document = JSONValue(try await Self.body(of: opened.exchange))
        guard let name = document?["name"]?.text,
            let size = document?["size"]?.integer(as: UInt64.self), size <= FileUploads.maxBytes
        else { throw Refusal(.invalidRequest, "Send the file's name and size as JSON") }
        let path = try Self.path(of: name, opened)
        var plan = FileUpload.Plan(sizeBytes: size, partBytes: FileUploads.partBytes(for: size))
        plan.resumeKey = resumeKey
        plan.details.sender = Self.sender(named: document?["sender"]?.text)
        plan.details.modifiedNanoseconds = Self.modificationTime(document?["modified_at"]?.text)
        let network = ClientNetwork(opened.exchange.clientAddress)
        let route = Array(TenantContext.current.tenant.path.dropFirst().dropLast())
        // Unfinished uploads are limited. At the limit, the drive groups them by these hashes and
        // aborts one of a sender who has more, so that one visitor can't lock out the others.
        plan.divisions = (route + [network.site, network.text]).map { StableHash.of($0.utf8) }
        let upload: FileUpload
        do {
            upload = try await FileUploads(opened.drives).open(
                plan, to: path, in: opened.link.item.drive, by: opened.subject,
                createsParents: false, deadline: opened.deadline)
        } catch { throw Self.refusalForVisitor(error) }
        let missing = (1...plan.partCount).filter {
            PartNumber($0).map { !upload.received.contains($0) } ?? false
        }
        // If an edge failed after the last part, sending that again completes the upload.
        let wanted = missing.isEmpty ? [plan.partCount] : missing
        return [
            "id": .text("\(upload.id)"), "chunk_size": .integer(plan.partBytes),
            "missing": .array(wanted.map { .integer($0) }),
        ]
    }

    private func receivePart(
        _ resumeKey: [UInt8], _ opened: ShareLinkVisit
    ) async throws -> JSONValue {
        let (request, exchange) = (opened.request, opened.exchange)
        guard let id = request["upload"].flatMap({ UInt128($0, radix: 16) }),
            let number = request["chunk"].flatMap({ Int($0) }).flatMap({ PartNumber($0) })
        else { throw Self.noSuchUpload }
        let name = UploadName(bucket: opened.link.item.drive, id: UploadID(rawValue: id))
        let uploads = FileUploads(opened.drives)
        let upload = try await self.hidingRefusals(as: Self.noSuchUpload) {
            try await uploads.upload(name, of: opened.subject, deadline: exchange.deadline)
        }
        guard ConstantTime.equal(upload.plan.resumeKey ?? [], resumeKey) else {
            throw Self.noSuchUpload
        }
        guard let size = upload.plan.size(of: number), size == exchange.head.contentLength ?? size
        else {
            throw Refusal(.invalidRequest, "The upload has no chunk of this number and size")
        }
        let body = ExchangeBody(exchange, limitBytes: size)
        let declared = try DeclaredBody(exchange.head)
        let stored: FileUploads.ReceivedPart?
        do {
            stored = try await uploads.store(
                number, of: upload, name, body, declared: declared, by: opened.subject,
                on: exchange.loop, deadline: exchange.deadline)
        } catch { throw Self.refusalForVisitor(error) }
        guard let stored else { throw Self.noSuchUpload }
        guard let file = stored.file?.item else { return ["complete": false] }
        guard let verdict = try await opened.drive.verdicts.blockingVerdicts(onSent: [file])[0]
        else {
            return ["complete": true]
        }
        return ["complete": true, "blocked": .text(verdict.explanationForSender)]
    }

    private static let noSuchUpload = Refusal(.noSuchKey, "This upload has expired. Try again")
        .because(.notOwn("upload"))

    // MARK: Visitors' input

    private static func path(of text: String, _ opened: ShareLinkVisit) throws -> ItemPath {
        guard let name = ItemName(text) else {
            throw Refusal(.invalidRequest, ItemName.error(in: text))
        }
        return ItemPath(from: opened.link.item.number, [name])
    }

    /// Parses a file's time. A malformed one is `nil`, because a visitor couldn't correct it.
    private static func modificationTime(_ text: String?) -> Int64? {
        text.flatMap { ISOTime.nanoseconds(of: $0) }
    }

    /// Returns a sender's name as one line, without characters that control terminals or the
    /// direction of text.
    private static func sender(named text: String?) -> String {
        let words = (text ?? "").unicodeScalars.split {
            $0.properties.isWhitespace || $0.properties.isBidiControl
                || $0.properties.generalCategory == .control
        }
        let name = words.map { String($0) }.joined(separator: " ").prefix(
            bytes: FileDetails.maxSenderBytes)
        return name.isEmpty || InvisibleText.matches(name) ? "Anonymous" : name
    }

    /// Converts an upload's error without revealing the state of the drive or its trash.
    private static func refusalForVisitor(_ error: any Error) -> Refusal {
        let noSpace = Refusal(
            .quotaExceeded, "There's no space for this file. Contact the link's sender")
        switch error as? DriveRefusal {
        case nil:
            let refusal = Refusal(of: error)
            if refusal.status == noSpace.status { return noSpace }
            return refusal.status == .notFound ? Self.linkNotFound : refusal
        case .forbidden: return Refusal(.role)
        case .quotaExceeded, .trashFull, .tooManyFiles, .changeQuotaExceeded: return noSpace
        case .noSuchUpload: return Self.noSuchUpload
        case .limitReached, .tooManyUploads:
            return Refusal(
                .conflict, code: "limit-reached",
                "Too many uploads are unfinished. Send the file in a form")
        case .locked:
            return Refusal(
                .locked, code: "locked", "The file or its folder is locked. Try again later")
        case .some: return Self.linkNotFound
        }
    }
}

extension ScanVerdict {
    /// Tells a sender why their file has arrived, but can't be opened.
    var explanationForSender: String {
        self == .pending
            ? "It can be opened once it has passed a virus scan." : self.explanation + "."
    }
}

import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives
import Signing

/// Browser form uploads (Amazon S3 API Reference, "Browser-based uploads using POST"). A signed
/// policy in the form restricts what a site's visitors can upload.
enum PostObjectOperation {
    /// Returns whether the request is a form upload, which carries its signature in the body.
    static func isForm(_ head: RequestHead) -> Bool {
        guard head.method == .post, let type = head.headers.first("content-type") else {
            return false
        }
        return MultipartDecoder(.formData, contentType: type) != nil
    }

    /// Rejects a POST that isn't a form. Forms bypass the route table, since they authenticate
    /// differently.
    static func refuse(_: BucketName, _: S3Request) async throws {
        throw S3Refusal(
            .preconditionFailed, "Bucket POST must be of the enclosure-type multipart/form-data")
    }

    /// - Parameter makeRequest: Returns the request of the form's signer, or an anonymous one.
    static func post(
        _ exchange: APIExchange, _ gateway: Gateway,
        makeRequest: (Authorized<S3Signer>?) throws -> S3Request
    ) async throws {
        let call = try S3Call(
            exchange.head.method, path: exchange.path, query: S3Query(exchange.head.query))
        // Reveal nothing to a client without a valid signature.
        guard let bucket = call.bucket, call.key == nil, call.route.name == "PostObject",
            let decoder = MultipartDecoder(
                .formData, contentType: exchange.head.headers.first("content-type") ?? [])
        else { throw Denial.formPolicy }
        let file = FormFile(ExchangeBody(exchange), decoder)
        let form = try await file.readFields()
        var signer: Authorized<S3Signer>?
        if let text = form["policy"] {
            signer = try await gateway.authorize(policy: text, { form[$0] }, for: exchange)
            let (key, policy) = (try form.key(), try PostPolicy(text))
            try policy.check(
                form.policyFields(key: key, in: bucket), at: gateway.environment.wallClock)
            signer?.holder.principal.presignedUntil = policy.expiration
            guard let lengths = policy.lengths else { throw S3Refusal(.bodyTooLarge) }
            file.allowed = lengths
        } else if ["signature", "x-amz-signature", "awsaccesskeyid", "x-amz-credential"].contains(
            where: { form[$0] != nil })
        {
            throw Denial.formPolicy
        }
        let (request, key, head) = try (makeRequest(signer), form.key(), form.putHead())
        var controls = try ObjectControls(head.headers, at: request.now)
        if let tags = form["tagging"], !tags.isEmpty {
            controls.tags = try TagSet(document: Array(tags.utf8), limit: ObjectControls.maxTags)
                .tags
        }
        do {
            try await request.authorize(
                .putObject, key, in: bucket, setting: controls, as: .start, form: head.headers)
        } catch AccessError.noSuchBucket where signer == nil {
            throw Denial.failed("the bucket doesn't exist")
        }
        var put = try PutRequest(head, payload: .unsigned)
        put.options.attributes.controls = try request.granted.controls
        put.options.event = .post
        let (object, body) = (
            ObjectName(bucket: bucket, key: key), S3RequestBody(file, put.form, chain: nil)
        )
        let stored: StoredObject
        do {
            stored = try await request.store(of: bucket).put(
                key, in: bucket, body, put.options, on: exchange.loop, deadline: exchange.deadline)
        } catch AccessError.bodyMismatch(.sha256) { throw put.wrongSHA256 }
        await self.respond(
            form.success(key, in: bucket, etag: stored.etag.text), of: stored, object,
            exchange)
    }

    private static func respond(
        _ success: PostForm.Success, of stored: StoredObject, _ name: ObjectName,
        _ exchange: APIExchange
    ) async {
        var headers = exchange.makeHeaders()
        headers.add(etag: stored.etag)
        headers.add(version: stored.version)
        let key = PercentCoding.encode(Array(name.key.utf8), keepingSlashes: true)
        let location = exchange.url(of: "/\(name.bucket)/\(String(repairing: key))")
        switch success {
        case .redirect(let address):
            headers.addChecked("Location", PercentCoding.escapeBeyondASCII(address))
            await exchange.respond(.seeOther, headers)
        case .noContent, .ok:
            headers.addChecked("Location", location)
            await exchange.respond(success == .ok ? .ok : .noContent, headers)
        case .created:
            headers.addChecked("Location", location)
            headers.addChecked("Content-Type", "application/xml")
            var xml = XMLWriter()
            xml.element("PostResponse") { xml in
                xml.element("Location", location)
                xml.element("Bucket", name.bucket.text)
                xml.element("Key", utf8: name.key.utf8)
                xml.element("ETag", "\"\(stored.etag.text)\"")
            }
            await exchange.respond(.created, headers, body: xml.bytes)
        }
    }
}

/// The file of a form upload as a body, limited to the lengths that the policy allows.
package final class FormFile: BodySource {
    private let source: any BodySource
    private var decoder: MultipartDecoder
    /// Decoded bytes that haven't been returned yet.
    private var rest: ArraySlice<UInt8> = []
    private var receivedBytes: UInt64 = 0
    private var isOver = false

    private static let inputBytes = 64 << 10

    package var allowed: ClosedRange<UInt64> = 0...UInt64.max

    package init(_ source: any BodySource, _ decoder: MultipartDecoder) {
        self.source = source
        self.decoder = decoder
    }

    /// Reads the fields before the file. Call it once, before reading the file.
    package func readFields() async throws -> PostForm {
        var fields: [(name: String, value: [UInt8])] = []
        while true {
            switch try self.nextEvent() {
            case .field(let name, let value): fields.append((name, value))
            case .fileBegan(let name): return try PostForm(fields, fileName: name)
            case .needsMore:
                let bytes = try await self.source.next(upTo: Self.inputBytes)
                guard !bytes.isEmpty else { throw S3Refusal(.malformedForm) }
                self.decoder.take(bytes)
            case .fileBytes, .fileEnded, .part, .ended: throw S3Refusal(.malformedForm)
            }
        }
    }

    package func next(upTo limit: Int) async throws -> [UInt8] {
        while self.rest.isEmpty, !self.isOver {
            switch try self.nextEvent() {
            case .fileBytes(let bytes):
                self.receivedBytes += UInt64(bytes.count)
                guard self.receivedBytes <= self.allowed.upperBound else {
                    throw S3Refusal(.bodyTooLarge)
                }
                self.rest = bytes[...]
            case .fileEnded:
                guard self.receivedBytes >= self.allowed.lowerBound else {
                    throw S3Refusal(.entityTooSmall)
                }
                self.isOver = true
            case .needsMore:
                let bytes = try await self.source.next(upTo: Self.inputBytes)
                // Without the closing delimiter, the file may be incomplete.
                guard !bytes.isEmpty else { throw BodyError.truncated }
                self.decoder.take(bytes)
            case .field, .fileBegan, .part, .ended: throw S3Refusal(.malformedForm)
            }
        }
        defer { self.rest = self.rest.dropFirst(limit) }
        return Array(self.rest.prefix(limit))
    }

    private func nextEvent() throws -> MultipartDecoder.Event {
        do { return try self.decoder.next() } catch {
            switch error {
            case .malformed: throw S3Refusal(.malformedForm)
            case .tooLarge: throw S3Refusal(.formFieldsTooLarge)
            case .noFile:
                throw S3Refusal(
                    .invalidArgument, "POST requires exactly one file upload per request.")
            }
        }
    }
}

import Primitives

/// Renders a saved mail (RFC 5322, RFC 2046), a mailbox (RFC 4155) or a web archive (RFC 2557) as
/// text: the main headers, the body, and the names of attachments.
struct SavedMail {
    private typealias Headers = [String: [UInt8]]

    /// Each level reads its content once more. Deeper parts are shown as they are stored.
    private static let maxDepth = 12
    /// An encoded message counts as this many levels, since its decoded copy stays in memory.
    private static let encodedDepth = 4
    private static let maxHeaderNameBytes = 76
    /// The number of different headers that are kept.
    private static let maxHeaders = 256
    private static let shownHeaders = ["From", "To", "Cc", "Bcc", "Date", "Subject"]

    private var decoder = MIMEDecoder()
    /// Once this many messages and parts have been read, the others are shown as they are stored.
    private var partsLeft = 8_192

    /// Returns whether content begins with headers that only a mail program writes. A note that
    /// begins with `From:` and `Subject:` is no mail, and would lose its other lines.
    static func isMail(_ content: ArraySlice<UInt8>) -> Bool {
        var rest = content
        let headers = Self.popHeaders(from: &rest)
        return ["mime-version", "message-id", "content-transfer-encoding"].contains {
            headers[$0] != nil
        }
            || headers["content-type"] != nil && (headers["from"] ?? headers["subject"]) != nil
            || headers["subject"]?[...].contains(ascii: "=?") == true
    }

    /// Returns valid UTF-8.
    static func text(of content: ArraySlice<UInt8>) -> [UInt8] {
        var (mail, text) = (SavedMail(), [UInt8]())
        var (rest, start, followsBlank) = (content, content.startIndex, false)
        while content.starts(with: "From ".utf8), let line = rest.popLine() {
            // Not all programs escape "From " in a body, but a header follows a real separator.
            if followsBlank, line.starts(with: "From ".utf8), Self.headerName(at: rest) != nil {
                text += mail.text(of: content[start..<line.startIndex], depth: 0) + [0x0a]
                start = line.startIndex
            }
            followsBlank = line.isEmpty
        }
        return text + mail.text(of: content[start...], depth: 0)
    }

    /// Renders a message or one of its parts.
    private mutating func text(
        of entity: ArraySlice<UInt8>, depth: Int, defaultType: String = "text/plain"
    ) -> [UInt8] {
        self.partsLeft -= 1
        guard self.partsLeft >= 0 else { return PlainText.repairing(Array(entity)) }
        var (body, text) = (entity, [UInt8]())
        let headers = Self.popHeaders(from: &body)
        for name in Self.shownHeaders where !headers.isEmpty {
            guard let value = headers[name.lowercased()] else { continue }
            text += Array("\(name): ".utf8) + self.decoder.text(ofHeader: value) + [0x0a]
        }
        if !text.isEmpty { text.append(0x0a) }
        func parameters(_ name: String) -> HeaderParameters {
            MIMEDecoder.parameters(self.decoder.utf8(of: headers[name] ?? [], charset: nil)[...])
        }
        let (content, disposition) = (parameters("content-type"), parameters("content-disposition"))
        let type = content.value.containsByte("/") ? content.value : defaultType
        let name =
            self.decoder.text(of: "filename", in: disposition)
            ?? self.decoder.text(of: "name", in: content)
        if let name { text += Array("Attachment: ".utf8) + name + [0x0a] }
        if type.hasBytePrefix("multipart/"), depth < Self.maxDepth,
            let boundary = content["boundary"],
            let parts = self.text(ofParts: body, boundary: boundary, type: type, depth: depth + 1)
        {
            return text + parts
        }
        // The style sheets of a web archive are text too, but not for reading.
        guard ["text/", "message/", "multipart/"].contains(where: { type.hasBytePrefix($0) }),
            type != "text/css", type != "text/javascript"
        else { return text }
        let decoded: [UInt8]? =
            switch parameters("content-transfer-encoding").value {
            case "base64": MIMEDecoder.base64(body)
            case "quoted-printable": MIMEDecoder.quotedPrintable(body)
            default: nil
            }
        if type == "message/rfc822" || type == "message/global", depth < Self.maxDepth {
            let levels = decoded == nil ? 1 : Self.encodedDepth
            return text + self.text(of: decoded?[...] ?? body, depth: depth + levels)
        }
        var plain = self.decoder.utf8(of: decoded ?? Array(body), charset: content["charset"])
        if type == "text/html" { plain = HTMLText.text(of: plain) }
        let trimmed = plain.filter { $0 != 0x0d }.trimming { $0 == 0x0a }
        return trimmed.isEmpty ? text : text + trimmed + [0x0a]
    }

    /// Renders the body of a multipart. Returns `nil` if the boundary isn't in it.
    private mutating func text(
        ofParts body: ArraySlice<UInt8>, boundary: String, type: String, depth: Int
    ) -> [UInt8]? {
        let delimiter = Array("--\(boundary)".utf8)
        let inner = type == "multipart/digest" ? "message/rfc822" : "text/plain"
        var (rest, start, text) = (body, Int?.none, [UInt8]())
        func add(_ part: ArraySlice<UInt8>) {
            let next = self.text(of: part, depth: depth, defaultType: inner)
            if type != "multipart/alternative" {
                text += text.isEmpty || next.isEmpty ? next : [0x0a] + next
            } else if next.count > 2 * text.count {
                // Plain text comes first and reads best, but may only say "Open this as HTML".
                text = next
            }
        }
        while let line = rest.popLine() {
            guard line.starts(with: delimiter) else { continue }
            let end = line.dropFirst(delimiter.count).trimming { $0 <= 0x20 }
            // The line may belong to a nested part whose boundary only begins like this one.
            guard end.isEmpty || end.elementsEqual("--".utf8) else { continue }
            if let start { add(body[start..<line.startIndex]) }
            guard end.isEmpty else { return start == nil ? nil : text }
            start = rest.startIndex
        }
        // The closing delimiter is missing, as in a truncated file, so the rest is the last part.
        guard let start else { return nil }
        add(body[start...])
        return text
    }

    /// Removes the headers, and returns their unfolded values by their names in lower case.
    private static func popHeaders(from rest: inout ArraySlice<UInt8>) -> Headers {
        var headers = Headers()
        if rest.starts(with: "From ".utf8) {
            var next = rest
            if next.popLine() != nil, Self.headerName(at: next) != nil { rest = next }
        }
        while let name = Self.headerName(at: rest), let line = rest.popLine() {
            var value = Array(line.dropFirst(name.count + 1))
            while rest.first == 0x20 || rest.first == 0x09, let more = rest.popLine() {
                value += more
            }
            let key = String(repairing: name.lowercased)
            guard headers.count < Self.maxHeaders, headers[key] == nil else { continue }
            headers[key] = Array(value.trimming { $0 <= 0x20 })
        }
        if rest.first == 0x0a || rest.starts(with: [0x0d, 0x0a]) { _ = rest.popLine() }
        return headers
    }

    private static func headerName(at text: ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
        let colon = UInt8(ascii: ":")
        let name = text.prefix(Self.maxHeaderNameBytes).prefix {
            $0 > 0x20 && $0 < 0x7f && $0 != colon
        }
        return !name.isEmpty && text.dropFirst(name.count).first == colon ? name : nil
    }
}

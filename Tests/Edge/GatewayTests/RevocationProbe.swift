import SimulatedAPI
import SimulatedRuntime

/// A request that is started and left in progress, so that a test can revoke its access meanwhile.
struct RevocationProbe: Sendable {
    enum Credential: CaseIterable, Sendable {
        case session, appPassword, password
        case headerV4, presignedV4, formV4, presignedV2, formV2
        /// A presigned URL of an access key that is limited to the bucket, and expires.
        case scopedKey
        /// A URL into a drive that ends with its session, and too soon to count as a link.
        case signedURL
        /// URLs into a drive that count as links: one ends with its session, and one doesn't.
        case longURL, unboundURL
        /// `linkURL` is the signed URL to which a share link redirects.
        case shareLink, passwordLink, linkURL
        case bucketURL, cloudFrontURL, cloudFrontCookies
        /// Nothing, for an object that the bucket's policy or its own ACL makes public.
        case publicPolicy, publicACL
        /// It has no request to leave in progress. See `RevocationTests+Jobs.swift`.
        case job

        /// The type in `Sources` that verifies it. `TidyTests` checks that none is missing here.
        var verifier: String? {
            switch self {
            case .session, .appPassword: "SessionToken"
            case .password: "UserPassword"
            case .headerV4, .presignedV4, .formV4, .scopedKey: "SigV4Signature"
            case .presignedV2, .formV2: "SigV2Signature"
            case .signedURL, .longURL, .unboundURL: "UserURL"
            case .shareLink, .passwordLink: "LinkSecret"
            case .linkURL: "LinkURL"
            case .bucketURL: "BucketURL"
            case .cloudFrontURL, .cloudFrontCookies: "CloudFrontSignature"
            case .job: "JobCredential"
            case .publicPolicy, .publicACL: nil
            }
        }

        var isAccessKey: Bool { self.verifier?.hasPrefix("SigV") == true }
        var isLink: Bool { self.verifier?.hasPrefix("Link") == true }
        var isCloudFront: Bool { self.verifier == "CloudFrontSignature" }
        var isAnonymous: Bool { self.verifier == nil }
        /// Whether a cache node passes it on only if the node has forwarding.
        var needsForwarding: Bool {
            [.session, .appPassword, .password, .headerV4, .passwordLink].contains(self)
        }
    }

    enum Shape: Sendable {
        /// The response has at least `fileBytes`. The client doesn't read it for a while.
        case download
        /// The client holds back the end of this body.
        case upload([UInt8])
        /// A long poll, or a WebSocket to which the client sends these texts.
        case wait(texts: [String] = [])
    }

    enum Outcome: Equatable, Sendable {
        case served
        /// The request was rejected, or its connection was closed, before it was complete.
        case stopped
        case unavailable
        case unexpected(String)
    }

    /// More than the edge sends between two checks, together with the simulated socket's buffer.
    static let fileBytes = 320 << 10
    /// How much of an upload is held back. Half of it is sent first, to see whether the edge stops.
    private static let heldBytes = 2_048

    let credential: Credential
    /// Whether the request is for the drive that the user reaches through a share or a team.
    let needsPermission: Bool
    /// The method and the target.
    let line: String
    let headers: [String]
    let shape: Shape
    /// Returns `line` and `headers` for a host, if the signature covers that.
    var signed: (@Sendable (_ host: String) -> (line: String, headers: [String]))?

    var isDownload: Bool { if case .download = self.shape { true } else { false } }
    /// Whether this is a download of one file, which a cache node can serve.
    var isFile: Bool { self.isDownload && !self.line.contains("archive") }
    /// A thumbnail is too small to be left in progress.
    var isThumbnail: Bool { self.line.contains("thumbnail") }
    var isInBucket: Bool { self.line.contains("-files/") }

    /// Whether an edge reuses its lease.
    var isCacheable: Bool {
        self.isFile && !self.credential.needsForwarding && !self.credential.isAccessKey
    }

    /// Whether a cache node does. Every presigned read of a drive must reach the edge.
    var isCacheableAtNode: Bool {
        self.isCacheable || self.isFile && self.isInBucket && !self.credential.needsForwarding
    }

    /// Sends the request, up to the point at which it is in progress.
    ///
    /// - Parameter machine: The edge or cache node, or `nil` for the second edge.
    func begin(
        _ client: APIClient, at machine: SimulatedNode? = nil, adding extra: [String] = []
    ) async throws -> OpenRequest {
        let host = (machine ?? client.testbed[1]).host
        let request = self.signed?(host) ?? (line: self.line, headers: self.headers)
        // An edge doesn't redirect curl to its cache node.
        var headers = request.headers + extra + ["User-Agent: curl/8"]
        var body: [UInt8] = []
        switch self.shape {
        case .download: headers.append("Connection: close")
        case .upload(let content):
            headers += ["Connection: close", "Content-Length: \(content.count)"]
            body = content.dropLast(Self.heldBytes)
        case .wait(let texts): body = texts.flatMap(OpenRequest.textFrame)
        }
        return try await OpenRequest(
            client.anonymous.at(1), request.line, headers: headers, body: body, at: machine)
    }

    /// Continues the request to its end.
    func finish(_ request: OpenRequest) async throws -> Outcome {
        switch self.shape {
        case .download:
            let response = try await request.read()
            guard response.status == 200 else { return self.outcome(of: response) }
            return response.bytes.count < Self.fileBytes && !self.isThumbnail ? .stopped : .served
        case .upload(let body):
            let held = body.suffix(Self.heldBytes)
            // The edge may have responded and closed the connection already.
            try? await request.write(Array(held.prefix(Self.heldBytes / 2)))
            let early = try await request.read(for: .milliseconds(200))
            guard early.bytes.isEmpty else { return self.outcome(of: early) }
            try await request.write(Array(held.suffix(Self.heldBytes / 2)))
            let response = try await request.read()
            if response.status == 503 { return .unavailable }
            return (200..<300).contains(response.status)
                ? .served : .unexpected("only at the end of the body: \(response.text)")
        case .wait:
            let response = try await request.read(for: .milliseconds(1))
            if response.status == 101 { return response.isClosed ? .stopped : .served }
            return response.bytes.isEmpty || response.status == 200
                ? .served : self.outcome(of: response)
        }
    }

    /// Downloads only the first byte, and also returns whether it came from a lease.
    func peek(
        _ client: APIClient, at machine: SimulatedNode, adding extra: [String] = []
    ) async throws -> (outcome: Outcome, isHit: Bool) {
        let request = try await self.begin(
            client, at: machine, adding: extra + ["Range: bytes=0-0"])
        let response = try await request.read()
        try await request.close()
        let outcome = response.status == 206 ? .served : self.outcome(of: response)
        return (outcome, response.text.contains("; hit"))
    }

    private func outcome(of failure: OpenRequest.Received) -> Outcome {
        // A cache node leaves it to an edge to refuse an anonymous client.
        if failure.status == 307, self.credential.isAnonymous { return .stopped }
        // WebDAV responds with 409 to a PUT into a folder that the user can't see.
        let isAborted = failure.isClosed && failure.bytes.isEmpty
        return isAborted || [401, 403, 404, 409, 429].contains(failure.status)
            ? .stopped : .unexpected(failure.text)
    }
}

import SimulatedAPI
import SimulatedRuntime

/// A request that is started and left in progress, so that a test can revoke its access meanwhile.
struct RevocationProbe: Sendable {
    enum Credential: Sendable {
        case session, appPassword, password, accessKey, signedURL
        case shareLink, bucketURL, cloudFrontURL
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
    static let socketBufferBytes = 32 << 10
    /// How much of an upload is held back. Half of it is sent first, to see whether the edge stops.
    private static let heldBytes = 2_048

    let credential: Credential
    /// Whether the request is for the drive that the user reaches through a share or a team.
    let needsPermission: Bool
    /// The method and the target.
    let line: String
    let headers: [String]
    let shape: Shape

    /// Whether this is a download of one file, with all credentials in the URL.
    var isCacheable: Bool {
        [.signedURL, .shareLink, .bucketURL, .cloudFrontURL].contains(self.credential)
            && self.line.hasPrefix("GET") && !self.line.hasSuffix("?archive")
    }

    /// Sends the request, up to the point at which it is in progress.
    ///
    /// - Parameter machine: The edge or cache node, or `nil` for the second edge.
    func begin(_ client: APIClient, at machine: SimulatedNode? = nil) async throws -> OpenRequest {
        var headers = self.headers
        var body: [UInt8] = []
        switch self.shape {
        case .download: headers.append("Connection: close")
        case .upload(let content):
            headers += ["Connection: close", "Content-Length: \(content.count)"]
            body = content.dropLast(Self.heldBytes)
        case .wait(let texts): body = texts.flatMap(OpenRequest.textFrame)
        }
        return try await OpenRequest(
            client.anonymous.at(1), self.line, headers: headers, body: body, at: machine)
    }

    /// Continues the request to its end.
    func finish(_ request: OpenRequest) async throws -> Outcome {
        switch self.shape {
        case .download:
            let response = try await request.read()
            guard response.status == 200 else { return Self.outcome(of: response) }
            return response.bytes.count < Self.fileBytes ? .stopped : .served
        case .upload(let body):
            let held = body.suffix(Self.heldBytes)
            // The edge may have responded and closed the connection already.
            try? await request.write(Array(held.prefix(Self.heldBytes / 2)))
            let early = try await request.read(for: .milliseconds(200))
            guard early.bytes.isEmpty else { return Self.outcome(of: early) }
            try await request.write(Array(held.suffix(Self.heldBytes / 2)))
            let response = try await request.read()
            if response.status == 503 { return .unavailable }
            return (200..<300).contains(response.status)
                ? .served : .unexpected("only at the end of the body: \(response.text)")
        case .wait:
            let response = try await request.read(for: .milliseconds(1))
            if response.status == 101 { return response.isClosed ? .stopped : .served }
            return response.bytes.isEmpty || response.status == 200
                ? .served : Self.outcome(of: response)
        }
    }

    private static func outcome(of failure: OpenRequest.Received) -> Outcome {
        // WebDAV responds with 409 to a PUT into a folder that the user can't see.
        let isAborted = failure.isClosed && failure.bytes.isEmpty
        return isAborted || [401, 403, 404, 409, 429].contains(failure.status)
            ? .stopped : .unexpected(failure.text)
    }
}

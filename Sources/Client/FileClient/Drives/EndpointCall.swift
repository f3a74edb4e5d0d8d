import APIDocuments
import Formats
import HTTPSyntax
import Primitives

/// A request to an endpoint under `/v1`, for `DriveClient` to send. Calling an endpoint creates it:
///
///     API.changeTeam("crew", body: .init(displayName: "The Crew"), about: "team crew")
package struct EndpointCall<Response>: Sendable {
    var request: EdgeRequest
    var body: [UInt8] = []
}

extension Endpoint {
    /// Returns a call that has no body. For the parameters, see `request`.
    package func callAsFunction(
        _ segments: String..., query: [(String, String)] = [], about subject: String
    ) -> EndpointCall<Response> where Request == Void {
        EndpointCall(request: self.request(segments, query: query, about: subject))
    }

    /// Returns a call that has a JSON body.
    package func callAsFunction(
        _ segments: String..., body: Request, about subject: String
    ) -> EndpointCall<Response> where Request: RequestDocument {
        var request = self.request(segments, about: subject)
        request.headers = [("content-type", "application/json")]
        return EndpointCall(request: request, body: body.json.bytes)
    }

    /// Returns a request without its body, for a caller that sends or streams that itself.
    ///
    /// - Parameters:
    ///   - segments: What stands for each `{}` of the path, not encoded.
    ///   - subject: What error messages should name.
    func request(
        _ segments: [String] = [], query: [(String, String)] = [], about subject: String
    ) -> EdgeRequest {
        var path = self.pattern.splitBytes(separator: "/").map(String.init)
        let gaps = path.indices.filter { path[$0] == "{}" }
        invariant(gaps.count == segments.count, "a call has a segment for each {} of its path")
        for (gap, segment) in zip(gaps, segments) { path[gap] = segment }
        return EdgeRequest(self.method, filesAPI: path, query: query, subject: subject)
    }
}

extension EdgeResponse {
    /// Parses the response of an endpoint.
    func document<Request, Response: JSONConvertible>(
        of endpoint: Endpoint<Request, Response>
    ) throws(FileClientError) -> Response {
        try self.decode()
    }
}

import Gateway
import HTTPSyntax
import S3API

/// Parses a request head as the transport does.
func parsedHead(_ text: String) -> RequestHead? {
    var parser = RequestParser()
    let outcome = Array(text.utf8).withUnsafeBytes { parser.parse($0) }
    guard case .head(let head, _) = outcome else { return nil }
    return head
}

/// Returns a request head with these headers and `Host`.
func parsedHead(_ method: String, _ target: String, _ headers: [(String, String)] = [])
    -> RequestHead?
{
    let lines = headers.map { "\($0.0): \($0.1)\r\n" }.joined()
    return parsedHead("\(method) \(target) HTTP/1.1\r\nHost: 127.0.0.1:9000\r\n\(lines)\r\n")
}

/// Returns the S3 error code that a call throws, or `nil` if it succeeds.
func code<Value>(of work: () throws -> Value) -> String? {
    do {
        _ = try work()
        return nil
    } catch {
        return S3Refusal(of: error).code
    }
}

import HTTPSyntax

/// Parses a request head as the transport does.
func parsedHead(_ text: String) -> RequestHead? {
    var parser = RequestParser()
    let outcome = Array(text.utf8).withUnsafeBytes { parser.parse($0) }
    guard case .head(let head, _) = outcome else { return nil }
    return head
}

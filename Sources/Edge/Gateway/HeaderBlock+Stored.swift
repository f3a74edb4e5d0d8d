import HTTPSyntax

extension HeaderBlock {
    /// Adds a header whose value we generated, or validated when it was stored.
    ///
    /// Non-ASCII text is encoded as ASCII. An invalid value is dropped, because it could inject
    /// other headers.
    package mutating func addChecked(_ name: String, _ value: String) {
        do { try self.add(name, HeaderText.ascii(value)) } catch {
            // The header is dropped.
        }
    }
}

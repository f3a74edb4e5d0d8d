import HTTPSyntax

extension HeaderBlock {
    /// Adds a field that we made, or whose value was checked when it was stored. Text beyond ASCII
    /// is encoded in ASCII. Leaves out a value that no head may have, because it could add other
    /// fields.
    package mutating func addChecked(_ name: String, _ value: String) {
        do throws(HeaderError) { try self.add(name, HeaderText.ascii(value)) } catch {
            // Left out, as promised above.
        }
    }
}

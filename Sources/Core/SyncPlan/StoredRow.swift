import Wire

/// A value that has one row in the store.
struct StoredRow<Value: WireMessage & Equatable> {
    var value: Value
    private var stored: Value

    init(_ value: Value) { (self.value, self.stored) = (value, value) }

    var hasChanged: Bool { self.value != self.stored }

    /// Returns the value to write, if it has changed since the last call.
    mutating func takeChange() -> [UInt8]? {
        guard self.hasChanged else { return nil }
        self.stored = self.value
        return self.value.encoded
    }
}

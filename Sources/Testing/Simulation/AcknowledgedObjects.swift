import Catalog

/// A model of each object's possible contents, given the responses to one sequential client. The
/// cluster is compared with it after recovery.
struct AcknowledgedObjects {
    /// A body's number, or `nil` if the object doesn't exist.
    typealias Content = UInt64?

    private struct Expectation {
        /// The content of the last acknowledged write.
        var acknowledged: [Content] = [nil]
        /// The contents of writes with unknown outcome, which may still take effect.
        var pending: [Content] = []
    }

    private var objects: [ObjectKey: Expectation] = [:]

    var keys: [ObjectKey] { self.objects.keys.sorted() }

    /// Records an acknowledged write.
    mutating func acknowledged(_ key: ObjectKey, _ content: Content) {
        self.objects[key, default: Expectation()].acknowledged = [content]
    }

    /// Records a write whose outcome is unknown.
    mutating func unknownOutcome(_ key: ObjectKey, _ content: Content) {
        self.objects[key, default: Expectation()].pending.append(content)
    }

    /// Returns all contents that the object may have.
    func possible(_ key: ObjectKey) -> [Content] {
        let expectation = self.objects[key] ?? Expectation()
        return expectation.acknowledged + expectation.pending
    }

    /// Records a read after all writes have ended, and returns whether its result is possible.
    /// Later reads must return the same.
    mutating func settled(_ key: ObjectKey, _ content: Content) -> Bool {
        let isPossible = self.possible(key).contains(content)
        self.objects[key] = Expectation(acknowledged: [content])
        return isPossible
    }
}

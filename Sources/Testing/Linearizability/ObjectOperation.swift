/// One client operation on an object, with its outcome.
package struct ObjectOperation: Sendable, Equatable {
    /// A put's precondition on the current value.
    package enum Condition: Sendable, Equatable {
        case none
        case absent
        case matches(UInt64)
    }

    /// The requested operation.
    package enum Action: Sendable, Equatable, CustomStringConvertible {
        case put(UInt64, Condition)
        case delete
        case get

        /// The value that a put or delete leaves.
        var written: UInt64? { if case .put(let value, _) = self { value } else { nil } }

        package var description: String {
            switch self {
            case .put(let value, _): "put of body \(value)"
            case .delete: "delete"
            case .get: "get"
            }
        }
    }

    /// The result of an operation, as its client saw it.
    package enum Outcome: Sendable, Equatable {
        /// The put or delete took effect.
        case done
        /// The precondition failed.
        case refused
        /// The get returned this value, or `nil` if the object didn't exist.
        case read(UInt64?)
        /// The operation may take effect at any time after its call, or never.
        case unknown
    }

    package let action: Action
    package let outcome: Outcome
    /// The sequence number of the call among all events of the run; `end` is that of the return.
    package let call: Int
    package let end: Int

    package init(_ action: Action, _ outcome: Outcome, call: Int, end: Int) {
        self.action = action
        self.outcome = outcome
        self.call = call
        self.end = end
    }

    /// The last time at which the operation can take effect.
    var latestEffect: Int { self.outcome == .unknown ? .max : self.end }

    /// Returns whether the operation's outcome or effect may be due to finding `value`.
    func dependsOn(_ value: UInt64?) -> Bool {
        switch (self.action, self.outcome) {
        case (_, .refused): true
        case (_, .read(let found)): found == value
        case (.put(_, .matches(let wanted)), _): wanted == value
        case (.put(_, .absent), _): value == nil
        case _: false
        }
    }
}

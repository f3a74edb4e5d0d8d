import Primitives

/// One client operation on an object, with its outcome.
@Memberwise package struct ObjectOperation: Sendable, Equatable {
    /// A put's precondition on the current value.
    package enum Condition: Sendable, Hashable {
        case none
        case absent
        case matches(UInt64)
    }

    /// The requested operation.
    package enum Action: Sendable, Hashable, CustomStringConvertible {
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

    @Label("_") package let action: Action
    @Label("_") package let outcome: Outcome
    /// The sequence number of the call among all events of the run; `end` is that of the return.
    package let call: Int
    package let end: Int

    /// The last time at which the operation can take effect.
    var latestEffect: Int { self.outcome == .unknown ? .max : self.end }

    /// Whether the operation sets the value, if it takes effect.
    var writes: Bool { self.action != .get && self.outcome != .refused }

    /// Whether the operation sets the value, whatever it was.
    var isBlindWrite: Bool { self.writes && self.neededValue == nil }

    /// The value that a read returned or a put's precondition asks for, if any.
    var neededValue: UInt64?? {
        switch (self.action, self.outcome) {
        case (_, .read(let found)): .some(found)
        case (.put(_, .matches(let wanted)), _): .some(wanted)
        case (.put(_, .absent), _): .some(nil)
        case _: .none
        }
    }

    /// Returns whether the operation can take effect, or be refused, on finding `value`.
    func isPossible(on value: UInt64?) -> Bool {
        (self.neededValue.map { $0 == value } ?? true) != (self.outcome == .refused)
    }
}

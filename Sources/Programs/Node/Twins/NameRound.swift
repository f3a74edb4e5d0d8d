import Catalog
import IORuntime
import Primitives
import Wire

/// What one meta node knows about the name of the node that asks it.
@Wire package struct NameAnswer: WireMessage, Equatable {
    /// The answering node's own name.
    @Limit(CatalogLimits.addressBytes) package let name: String
    /// The name under which it has recorded the asking node.
    @Limit(CatalogLimits.addressBytes) package var recorded: String?
    /// The name of the process that has just answered its call to the asking node, if any has.
    @Limit(CatalogLimits.addressBytes) package var running: String?
}

/// Decides whether a node may run under its name, from one answer of each other meta node.
///
/// `ops/design/twins.md` shows why two twins never both lose.
@Memberwise package struct NameRound: Sendable {
    package enum Verdict: Equatable, Sendable {
        /// A quorum runs under the recorded names, and reaches no twin.
        case free
        /// A majority reaches a twin, which has the recorded name.
        case taken(by: String)
        case unknown
    }

    /// One stolen node must not be able to exclude another.
    private static let minWitnesses = 2

    package let name: SocketAddress
    package let isMeta: Bool
    /// The recorded names of the other meta nodes, and their answers in the same order.
    package let others: [SocketAddress]
    package let answers: [NameAnswer?]

    /// An answer under another name may be from a copy, and copies must not vouch for each other.
    private var valid: [NameAnswer] {
        zip(self.others, self.answers).compactMap { $1?.name == $0.description ? $1 : nil }
    }

    /// Whether a majority has recorded another name for the node.
    package var hasMoved: Bool {
        let count = self.valid.count { $0.recorded.map { $0 != self.name.description } == true }
        return count > self.others.count / 2 && count >= Self.minWitnesses
    }

    package var verdict: Verdict {
        let valid = self.valid
        let twins = valid.filter { $0.running != nil && $0.running != self.name.description }
        for case let twin? in twins.map(\.running) {
            let witnesses = twins.count { $0.running == twin && $0.recorded == twin }
            if witnesses > self.others.count / 2, witnesses >= Self.minWitnesses {
                return .taken(by: twin)
            }
        }
        // The node itself doesn't count, except that one other node must do if there are no more.
        let quorum = min((self.others.count + (self.isMeta ? 1 : 0)) / 2 + 1, self.others.count)
        return twins.isEmpty && valid.count >= quorum ? .free : .unknown
    }
}

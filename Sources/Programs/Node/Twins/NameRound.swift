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
///
/// A *name* is the address at which a node is dialed, such as `n1:9201`. It is all that tells twins
/// apart. The *recorded* name is the one that the answering node has on record for the asking node.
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

    /// The outcome of this round, which is `.unknown` unless the answers prove one of the others.
    ///
    /// The asking node's identity is what is in dispute, so it has no vote in either outcome:
    ///
    /// - `.taken` excludes the node until an operator releases it. It needs a majority of the other
    ///   nodes, and at least two, so that a stolen node can't exclude a healthy one.
    /// - `.free` lets the node run, so a twin must not be working unseen in some majority. It needs
    ///   as many answers as a majority of all meta nodes, and none may report a twin. Of n1 to n5,
    ///   a running n1 forms a majority with n2 and n3. If its copy were content with its own vote
    ///   and those of n4 and n5, it would miss that. Three answers from n2 to n5 always include n2
    ///   or n3.
    package var verdict: Verdict {
        let valid = self.valid
        let twins = valid.filter { $0.running != nil && $0.running != self.name.description }
        for case let twin? in twins.map(\.running) {
            let witnesses = twins.count { $0.running == twin && $0.recorded == twin }
            if witnesses > self.others.count / 2, witnesses >= Self.minWitnesses {
                return .taken(by: twin)
            }
        }
        // With only two meta nodes, a majority of all would be more answers than there can be, so
        // the one other node is enough.
        let quorum = min((self.others.count + (self.isMeta ? 1 : 0)) / 2 + 1, self.others.count)
        return twins.isEmpty && valid.count >= quorum ? .free : .unknown
    }
}

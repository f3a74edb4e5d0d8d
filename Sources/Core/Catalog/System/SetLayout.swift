import OrderedStorage
import Placement
import Primitives
import Wire

/// Replaces the layout, if `expected` is still the current version.
@Wire public struct SetLayout: Command {
    public static let rules = CommandRules(
        tag: 177, scope: .systemGroup, proposer: .operator, isIdempotent: true)

    public let expected: LayoutVersion
    public let layout: Layout

    public typealias Outcome = LayoutOutcome

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let current = try entry.view.layout()
        if current == self.layout { return .layoutSet(self.layout.version) }
        let version = current?.version ?? .none
        guard version == self.expected, self.layout.version > version else {
            return .layoutChanged(current: version)
        }
        let beginsDrain = self.layout.nodes.contains {
            $0.state == .draining && current?.descriptor(of: $0.id)?.state == .active
        }
        if let current, !current.hasSilentNodes, self.layout.hasSilentNodes || beginsDrain {
            entry.put(Tables.formerLayout.key, current)
        }
        entry.put(Tables.layout.key, self.layout)
        return .layoutSet(self.layout.version)
    }
}

/// The outcome of a command that sets or follows a layout.
@Wire public enum LayoutOutcome: CommandOutcome {
    /// The layout is now current.
    @Tag(70) case layoutSet(LayoutVersion)
    /// A different layout is current. Nothing changed.
    @Tag(71) case layoutChanged(current: LayoutVersion)
}

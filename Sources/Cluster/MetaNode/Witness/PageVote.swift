import Catalog
import Primitives
import Wire

/// Asks a replica for the first `RowPage` of some intervals, in a view that `PinView` has pinned.
@Wire package struct RowPageRequest: WireMessage, Equatable {
    package let group: GroupID
    /// The index of the entry that pinned the view. With zero, only `.damaged` is of interest.
    package let pin: LogIndex
    @Limit(RowPage.maxIntervals) package let intervals: [RowInterval]
    /// Whether a majority has contradicted the replica on this page, so that it should ask them.
    package var isDisputed = false
}

/// The answer to a `RowPageRequest`.
@Wire package enum RowPageResponse: WireMessage, Equatable {
    @Tag(1) case page(RowPage)
    /// The replica hasn't applied the entry, has released its view, or couldn't read it.
    @Tag(2) case noView
    /// The replica's state is corrupt, in dispute or being replaced.
    @Tag(3) case damaged
}

/// What the replicas' answers about one page mean. A pure value.
///
/// Silence counts for nobody. Of five voters, two that agree are no majority against a third, even
/// if the other two are down: the two may have got their rows from the same bad snapshot.
package struct PageVote {
    private let answers: [NodeID: RowPageResponse]
    private let voters: [NodeID]

    /// - Parameters:
    ///   - answers: Those of the nodes that have responded, including the asker's own.
    ///   - voters: All voters of the group.
    package init(_ answers: [NodeID: RowPageResponse], voters: [NodeID]) {
        (self.answers, self.voters) = (answers, voters)
    }

    /// Returns the nodes that have read another page, sorted.
    package func opponents(of page: RowPage) -> [NodeID] {
        self.answers.keys.sorted().filter { self.page(of: $0) ?? page != page }
    }

    /// Returns whether a second replica has this page, and fewer have any other.
    package func isWitnessed(_ page: RowPage) -> Bool {
        let count = self.supporters(of: page).count
        return count >= 2
            && self.opponents(of: page).compactMap(self.page).allSatisfy {
                self.supporters(of: $0).count < count
            }
    }

    /// The voter that must be rebuilt: the first that a majority of all voters contradicts. There
    /// is none while another is damaged, so that replicas are rebuilt one at a time.
    package var outvoted: NodeID? {
        guard !self.answers.values.contains(.damaged) else { return nil }
        let agreed = self.voters.compactMap(self.page).first { page in
            self.supporters(of: page).count(where: self.voters.contains) > self.voters.count / 2
        }
        return agreed.flatMap { self.opponents(of: $0).first(where: self.voters.contains) }
    }

    private func page(of node: NodeID) -> RowPage? {
        if case .page(let page) = self.answers[node] { page } else { nil }
    }

    /// Returns the nodes that have read this page.
    package func supporters(of page: RowPage) -> [NodeID] {
        self.answers.keys.filter { self.page(of: $0) == page }
    }
}

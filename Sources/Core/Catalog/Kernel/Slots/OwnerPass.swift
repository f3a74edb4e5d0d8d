import OrderedStorage
import Primitives

/// One pass over a queue that is ordered by date, which takes a share of each owner's rows.
///
/// Such a queue is served from its head. If a million of Ada's objects expire on Monday and three
/// of Ben's on Tuesday, Ben's wait until all of hers are deleted. But reading the queue is much
/// faster than deleting from it. So after each command for the head, a step of the pass reads on
/// from `position`. It skips Ada's rows, since the head serves her, and finds Ben's. The share
/// keeps a second large owner from holding up the pass.
///
/// The pass is only in the leader's memory. Losing it delays rows, but the head still reaches them.
struct OwnerPass: Sendable {
    /// The most entries of the queue that one step reads.
    static let entriesPerStep = 2_048

    /// The key at which the next step continues, or `nil` at the start of the queue.
    var position: [UInt8]?

    /// How many rows an owner gets in one pass.
    private let share: Int
    /// Rows of deleted buckets, and those that are in no bucket or drive, such as sessions, count
    /// as one owner's, who is `nil`.
    private var taken: [OwnerID?: Int] = [:]
    /// The owners whom the head of the queue serves during this step.
    private var served: Set<OwnerID?> = []
    /// The owners of the buckets that this step has met. Between steps, a bucket may change hands.
    private var owners: [BucketName: OwnerID?] = [:]

    init(share: Int) { self.share = share }

    /// Returns to the start of a queue, where every owner gets a new share.
    mutating func restart() { (self.position, self.taken) = (nil, [:]) }

    /// Begins a step, given the buckets of the rows at the head of the queue.
    mutating func beginStep(behind head: [BucketName?], in view: CatalogView) throws(StoreError) {
        (self.served, self.owners) = ([], [:])
        for name in head {
            let owner = try self.owner(of: name, in: view)
            self.served.insert(owner)
        }
    }

    mutating func owner(of name: BucketName?, in view: CatalogView) throws(StoreError) -> OwnerID? {
        guard let name else { return nil }
        if let known = self.owners[name] { return known }
        let owner = try view.bucket(name)?.owner
        self.owners.updateValue(owner, forKey: name)
        return owner
    }

    /// Returns whether an owner waits behind the head, and has some of their share left.
    func hasTurn(_ owner: OwnerID?) -> Bool {
        !self.served.contains(owner) && self.taken[owner, default: 0] < self.share
    }

    /// Counts one row against an owner's share.
    mutating func take(for owner: OwnerID?) { self.taken[owner, default: 0] += 1 }
}

/// The lanes from this node to one peer. Each is dialed at its first use.
///
/// A lane is one connection. Small calls and Raft's messages have their own, so that they don't
/// queue behind large bodies; see `Lane`.
struct PeerLanes {
    let control: PeerLane
    /// At least one, each on another loop if there are enough.
    let bulk: [PeerLane]

    var all: [PeerLane] { [self.control] + self.bulk }

    /// Returns the first lane of a kind. Messages use only that, and so stay in order.
    func lane(_ lane: Lane) -> PeerLane {
        switch lane {
        case .control: self.control
        case .bulk: self.bulk[0]
        }
    }

    /// Returns the first of the connected bulk lanes that have the fewest calls. If all are busy,
    /// it opens another for later calls: a dial may hang or fail while open connections work.
    func chooseBulk(amongFirst count: Int) -> PeerLane {
        var best = self.bulk[0]
        guard var fewest = best.load else { return best }
        for lane in self.bulk.prefix(count).dropFirst() where fewest > 0 {
            guard let load = lane.load else {
                lane.open()
                break
            }
            if load < fewest { (best, fewest) = (lane, load) }
        }
        return best
    }

    func close() { for lane in self.all { lane.close() } }
}

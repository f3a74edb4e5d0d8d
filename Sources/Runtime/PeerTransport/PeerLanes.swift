/// The lanes from this node to one peer. Each is dialed at its first use.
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

    /// The first of the working bulk lanes that have the fewest calls.
    var idlestBulk: PeerLane {
        var best = self.bulk[0]
        // A call to a peer that is down must fail at once, and not wait for another dial.
        guard best.isConnected == true else { return best }
        for lane in self.bulk.dropFirst()
        where lane.callsInFlight < best.callsInFlight && lane.isConnected != false {
            best = lane
        }
        return best
    }

    func close() { for lane in self.all { lane.close() } }
}

import Primitives

/// The latency, loss and bandwidth of a path between two machines.
@Memberwise package struct NetworkConditions: Sendable, Equatable {
    /// The one-way latency, drawn for each packet.
    package var delay: ClosedRange<Duration>

    /// The probability that a packet is lost (0...1). TCP retransmits it, so loss shows as delay.
    package var lossProbability: Double = 0

    /// The bandwidth, or `nil` if it is unlimited.
    package var bytesPerSecond: Int?

    /// A healthy local network.
    package static let local = NetworkConditions(delay: .microseconds(50)...(.microseconds(500)))

    /// The path from a machine to itself.
    package static let loopback = NetworkConditions(delay: .microseconds(5)...(.microseconds(50)))
}

/// One direction between two machines, identified by their indices in `Simulator.nodes`.
struct NetworkPath: Hashable {
    let from: Int
    let to: Int
    var reversed: NetworkPath { NetworkPath(from: self.to, to: self.from) }

    /// Stands for all paths from a machine.
    static func uplink(of machine: Int) -> NetworkPath { NetworkPath(from: machine, to: -1) }

    /// Stands for all paths to a machine.
    static func downlink(of machine: Int) -> NetworkPath { self.uplink(of: machine).reversed }
}

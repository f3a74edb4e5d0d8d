import Primitives
import SimulatedRuntime

/// A fault of a machine outside the connected majority, which doesn't heal while the majority is
/// checked (compare the liveness mode of TigerBeetle's simulator).
package enum PermanentFailure: String, Sendable, CaseIterable {
    case killed
    case powerless
    case paused
    case isolated
    /// The machine sends, but receives nothing from the other nodes.
    case deaf
    /// The machine receives, but the other nodes get nothing from it.
    case mute
    /// The machine reaches only one node of the majority.
    case bridged
    case lossy
    case slowDisk

    /// - Parameter majority: The healthy machines, in random order.
    func inject(
        at machine: SimulatedNode, outside majority: [SimulatedNode], in simulator: Simulator
    ) {
        let network = simulator.network
        simulator.note(machine.name, "permanent fault: \(self.rawValue)")
        switch self {
        case .killed: machine.crash()
        case .powerless: machine.powerCut()
        case .paused: machine.pause()
        case .isolated: network.partition([machine], from: majority, .bothWays)
        case .deaf: network.partition(majority, from: [machine], .oneWay)
        case .mute: network.partition([machine], from: majority, .oneWay)
        case .bridged: network.partition([machine], from: Array(majority.dropFirst()), .bothWays)
        case .lossy: network.setLoss(0.3, at: machine)
        case .slowDisk: machine.disk.conditions.slowdown = 100
        }
    }
}

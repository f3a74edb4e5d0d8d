/// What a `SyncSimulation` leaves out of its seed's run.
package struct SyncReduction: Sendable {
    /// A part of a scenario that can be switched off as a whole.
    package enum Feature: String, CaseIterable, Sendable {
        case faults, races, preemption, clone
        /// All devices but the first.
        case otherDevices = "other-devices"
        case thirdDevice = "third-device"
        /// All nodes but one.
        case otherNodes = "other-nodes"
        /// Whatever tells a device's disk from ext4.
        case oddDisks = "odd-disks"
    }

    package var without: [Feature] = []
    /// The names of the steps that are taken, or `nil` for all; see `SyncScript`.
    package var steps: [String]?
    /// The virtual seconds after which users and faults stop, or `nil` for the whole span.
    package var untilSeconds: Int?

    package init() {}

    func has(_ feature: Feature) -> Bool { !self.without.contains(feature) }
}

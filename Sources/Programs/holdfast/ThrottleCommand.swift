import IORuntime
import Node
import Primitives
import Settings
import StoreNode

/// `holdfast throttle`: shows or changes the rates of repair and scrubs on running stores.
enum ThrottleCommand {
    static let subcommand = Subcommand(
        name: "throttle", summary: StatusCommand.subcommand.summary,
        help: """
            \(Self.verbs.usage(of: "throttle"))

            Show or change how fast stores may repair and scrub, in MiB per second and disk.
            A change also affects running work, and lasts until the node's next start. To
            keep it, set --repair-rate-mib or --scrub-rate-mib on the node.

              --repair N  the new limit for repair
              --scrub N   the new limit for scrubs
              --node ID   only this store
              --dir DIR   the cluster's directory, if it isn't the default

            """,
        verbs: Self.verbs)

    private static let verbs: [Verb] = [
        Verb("", "[--repair N] [--scrub N] [--node ID] [--dir DIR]") { try await Self.run($0) }
    ]

    private static func run(_ call: Invocation) async throws {
        let node = try call.settings.number("node", in: 1...Int(Int32.max))
        let change = MaintenanceRates(
            repair: UInt64(try call.settings.number("repair", in: 1...65_536) ?? 0) << 20,
            scrub: UInt64(try call.settings.number("scrub", in: 1...65_536) ?? 0) << 20)
        let scrubs = try await Scrubs(of: call.cluster(), node: node.map { NodeID(UInt32($0)) })
        var status = ExitStatus.success
        for store in scrubs.stores {
            let rates = await scrubs.throttle(store, change)
            let isResponding = rates != nil
            let text = rates.map {
                "repair \($0.repair >> 20) MiB/s, scrub \($0.scrub >> 20) MiB/s per disk"
            }
            Results.write(
                "node \(store): \(text ?? "not responding")",
                json: [
                    "node": store.rawValue, "responding": isResponding,
                    "repairBytesPerSecond": rates?.repair, "scrubBytesPerSecond": rates?.scrub,
                ])
            if !isResponding { status = ExitStatus.failure }
        }
        try ExitStatus.check(status)
    }
}

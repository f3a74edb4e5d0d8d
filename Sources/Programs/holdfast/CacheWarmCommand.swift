import FileClient
import IORuntime
import Settings

/// `holdfast cache warm`, which unlike the other cache commands acts as a user.
enum CacheWarmCommand {
    static func run(_ call: Invocation) async throws {
        let (options, environment) = (call.options, call.environment)
        let node = options.value("node").map { EdgeAddress($0) }
        if node == .some(nil) {
            throw CommandError.usage(
                "--node: expected a cache node's URL, such as https://cache.example.com")
        }
        let client = try await ClientCommand.client(options, environment)
        let path = try await ClientCommand.path(call.operands[0], client)
        guard let warming = CacheWarming(client, node: node ?? nil) else {
            throw CommandError.usage("no cache node is known for this machine; pass --node URL")
        }
        let progress = TransferProgress()
        let display = ProgressDisplay(
            "warmed", progress, isQuiet: options.flag("quiet"), environment)
        do {
            try await ClientCommand.runTransfer(client, environment, display) {
                try await warming.run(path, progress: progress, report: display.report)
            }
        } catch FileClientError.retriesExhausted(_, let address, .unreachable, _, _)
            where !client.options.edges.contains(address)
        {
            throw CommandError.failed(
                "could not connect to the cache node \(address); check its URL, and that it is "
                    + "running")
        }
        try ExitStatus.check(display.exitStatus)
    }
}

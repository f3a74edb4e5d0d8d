import FileClient
import IORuntime
import Settings

/// `holdfast cache warm`, which unlike the other cache commands acts as a user.
enum CacheWarmCommand {
    static func run(
        _ options: ParsedOptions, _ environment: RealEnvironment
    ) async throws(CommandError) -> Int32 {
        guard options.operands.count == 2 else { throw .usage("cache warm requires a path") }
        let node = options.value("node").map { EdgeAddress($0) }
        if node == .some(nil) {
            throw .usage("--node: expected a cache node's URL, such as https://cache.example.com")
        }
        let client = try await ClientCommand.client(options, environment)
        let path = try await ClientCommand.path(options.operands[1], client)
        guard let warming = CacheWarming(client, node: node ?? nil) else {
            throw .usage("no cache node is known for this machine; pass --node URL")
        }
        let progress = TransferProgress()
        let display = ProgressDisplay(
            "warmed", progress, isQuiet: options.flag("quiet"), environment)
        do throws(CommandError) {
            try await ClientCommand.runTransfer(client, environment, display) {
                () async throws(FileClientError) in
                try await warming.run(path, progress: progress, report: display.report)
            }
        } catch {
            guard case .transfer(.retriesExhausted(_, let address, .unreachable, _, _)) = error,
                !client.options.edges.contains(address)
            else { throw error }
            throw .failed(
                "could not connect to the cache node \(address); check its URL, and that it is "
                    + "running")
        }
        return display.exitStatus
    }
}

import Cryptography
import IORuntime
import Node
import Primitives
import RocksStore
import Settings
import Synchronization
import Telemetry

/// `holdfast node`: runs one node of a cluster.
struct NodeCommand {
    static let subcommand = Subcommand(
        name: "node", summary: "run a node; add and remove nodes; manage their caches",
        help: """
            Usage: holdfast node --identity DIR --data DIR [OPTIONS]
                   holdfast node list|add|drain|undrain|remove …

            Run a node with the roles in its identity, logging to standard error. On SIGTERM
            or SIGINT, it hands over its leaderships, finishes its requests within 10
            seconds, and exits with status 0. A second signal stops it immediately.

              --identity DIR  the node's identity directory, created by holdfast init
              --data DIR      the node's data directory, created at the first start
            \(NodeSettingGroup.general.optionsHelp)

            Each option has an environment variable, such as HOLDFAST_THREADS. See also:
              holdfast help node-edge        caches and client limits
              holdfast help node-cache       the disk cache
              holdfast help node-proxy       reverse proxies
              holdfast help node-storage     disk space, Raft logs and repair
              holdfast help node-gc          garbage collection
              holdfast help node-membership  adding, draining and removing nodes

            """,
        verbs: MembershipCommand.verbs,
        parser: OptionParser(
            flags: MembershipCommand.flags,
            values: MembershipCommand.values + ["identity", "data"] + NodeSetting.all.map(\.name),
            operands: 0...2, operandName: "add|drain|undrain|remove|list"),
        loopCount: { NodeCommand.loopCount($0) },
        run: { options, environment async throws(CommandError) in
            if options.operands.isEmpty {
                for name in MembershipCommand.values + MembershipCommand.flags
                where options.isGiven(name) {
                    throw .option(name, requires: "list, add, drain, undrain or remove")
                }
                try await NodeCommand(options).run(in: environment)
            } else {
                try await MembershipCommand(options).run(in: environment)
            }
            return 0
        })

    /// Shuts the running node down by a deadline.
    private typealias Stop = @Sendable (Instant) async -> Void

    private static let drainTimeout: Duration = .seconds(10)
    /// The additional time allowed for closing the stores after draining.
    private static let closeTimeout: Duration = .seconds(5)

    private let options: NodeOptions

    init(_ parsed: ParsedOptions) throws(CommandError) {
        let sources = SettingSources(
            options: parsed, variables: ProgramEnvironment.variables)
        do throws(SettingsError) {
            var options = NodeOptions(
                identityDirectory: try sources.require("identity").value,
                dataDirectory: try sources.require("data").value)
            try options.read(sources)
            self.options = options
        } catch { throw .settings(error) }
    }

    /// Returns the number of event loops, which is needed before the command runs. Invalid settings
    /// are ignored here, and reported by `init`.
    static func loopCount(_ parsed: ParsedOptions) -> Int {
        var options = NodeOptions(identityDirectory: "", dataDirectory: "")
        options.threadCount = min(options.threadCount, ProgramEnvironment.processorCount)
        try? options.read(SettingSources(options: parsed, variables: ProgramEnvironment.variables))
        return options.threadCount
    }

    /// Returns after the node has shut down.
    func run(in environment: RealEnvironment) async throws(CommandError) {
        ProgramEnvironment.keepNewFilesPrivate()
        ResourceLimits.raiseDescriptorLimit()
        let signals: SignalStream
        do throws(StreamError) {
            signals = try await environment.catchSignals([.terminate, .interrupt])
        } catch { throw .failed("cannot install signal handlers: \(error)") }
        defer { signals.close() }
        let running = Mutex<Stop?>(nil)
        let end = environment.loops[0].spawn {
            _ = await signals.next()
            // Exiting is safe: the node hasn't acknowledged anything, and its files are crash-safe.
            guard let stop = running.withLock({ $0 }) else {
                environment.terminate(status: 1, reason: "stopped by a signal while starting")
            }
            Self.limitDrain(signals, environment)
            await stop(environment.now + Self.drainTimeout)
        }
        let stop = try await self.start(in: environment)
        running.withLock { $0 = stop }
        await end.finished()
    }

    private func start(in environment: RealEnvironment) async throws(CommandError) -> Stop {
        let files = environment.files
        let directory = self.options.identityDirectory
        do throws(NodeError) {
            let identity = try await environment.blocking(.disk) {
                () throws(NodeError) -> NodeIdentity in
                try NodeIdentity.read(directory, files)
            }
            let security: NodeSecurity
            do throws(CertificateError) { security = try NodeSecurity(identity) } catch {
                throw NodeError.identity(path: directory, reason: "\(error)")
            }
            let stores = RocksStoreFactory()
            if identity.configuration.roles.contains(.cache) {
                let process = try await CacheNodeProcess(
                    identity, self.options, security: security, in: environment, stores: stores)
                return { await process.stop(by: $0) }
            }
            let node = try await Node.start(
                identity, self.options, security: security, in: environment, stores: stores)
            return { await node.stop(by: $0) }
        } catch { throw .failed("\(error)") }
    }

    /// Terminates the process if draining takes too long or a second signal arrives. This is safe,
    /// because acknowledged writes survive a crash.
    private static func limitDrain(_ signals: SignalStream, _ environment: RealEnvironment) {
        let loop = environment.loops[0]
        loop.spawn {
            guard await signals.next() != nil else { return }
            environment.terminate(status: 1, reason: "stopped by a second signal while draining")
        }
        loop.spawn {
            let limit = Self.drainTimeout + Self.closeTimeout
            do { try await loop.sleep(for: limit) } catch { return }
            environment.terminate(status: 1, reason: "did not drain within \(limit)")
        }
    }
}

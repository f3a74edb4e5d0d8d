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
        name: "node", summary: "run one node of a cluster; add, drain, remove, list nodes",
        help: """
            holdfast node --identity DIR --data DIR [SETTINGS]
            holdfast node list|add|drain|undrain|remove …      holdfast help node-membership

            Runs one node with the roles that its identity names, until SIGTERM or SIGINT.
            It then finishes its work within 10 s and exits with status 0. A second signal
            ends it at once. Log lines go to standard error.

              --identity DIR     what holdfast init made for this node
              --data DIR         where the node stores its data; created at the first start
              --loops N          threads that serve connections, 1 to 64 (2, or 1 if there
                                 is one processor)
              --log-level LEVEL  debug, info, warning or error (info)

            More settings:
              holdfast help edge           caches and limits of the edge
              holdfast help node-settings  disk space, Raft logs and repair
              holdfast help node-cleaning  when unused chunks are deleted

            Every option with a value can also be a variable, such as HOLDFAST_LOOPS.

            """,
        verbs: MembershipCommand.verbs,
        parser: OptionParser(
            flags: MembershipCommand.flags,
            values: MembershipCommand.values + [
                "identity", "data", "loops", "cache-mib", "largest-body-mib", "compression",
                "reserve-mib", "low-space-mib", "ballast-mib", "log-level",
            ] + NodeOptions.logSettings + NodeOptions.edgeSettings
                + NodeOptions.deletionSettings + NodeOptions.repairSettings,
            operands: 0...2, operandName: "add|drain|undrain|remove|list"),
        loopCount: { NodeCommand.loopCount($0) },
        run: { options, environment async throws(CommandError) in
            if options.operands.isEmpty {
                for name in MembershipCommand.values + MembershipCommand.flags
                where options.isGiven(name) {
                    throw .usage("--\(name) belongs to add, drain, undrain, remove and list")
                }
                try await NodeCommand(options).run(in: environment)
            } else {
                try await MembershipCommand(options).run(in: environment)
            }
            return 0
        })

    private static let loopsRange = 1...64
    private static let cacheRange = 0...1_048_576
    private static let largestBodyRange = 1...4_194_304
    private static let reserveRange = 1...1_048_576
    private static let lowSpaceRange = 1...65_536
    private static let ballastRange = 0...65_536
    private static let drainTimeout: Duration = .seconds(10)
    /// The time to close stores after the drain.
    private static let closeTimeout: Duration = .seconds(5)

    private let options: NodeOptions

    init(_ parsed: ParsedOptions) throws(CommandError) {
        let sources = SettingSources(
            options: parsed, variables: ProgramEnvironment.variables)
        do throws(SettingsError) {
            var options = NodeOptions(
                identityDirectory: try sources.require("identity").value,
                dataDirectory: try sources.require("data").value)
            _ = try sources.number("loops", in: Self.loopsRange)
            if let mebibytes = try sources.number("cache-mib", in: Self.cacheRange) {
                options.cacheBytes = mebibytes << 20
            }
            if let mebibytes = try sources.number("largest-body-mib", in: Self.largestBodyRange) {
                options.largestBodyBytes = UInt64(mebibytes) << 20
            }
            if let isOn = try sources.isOn("compression") { options.isCompressing = isOn }
            try Self.setSpace(in: &options, from: sources)
            try options.readLogSettings(sources)
            try options.readEdgeSettings(sources)
            try options.readDeletionSettings(sources)
            try options.readRepairSettings(sources)
            if let level = sources.find("log-level") {
                guard let known = LogLevel.allCases.first(where: { $0.name == level.value }) else {
                    throw SettingsError.malformed(
                        level.origin, value: level.value, wanted: "debug, info, warning or error")
                }
                options.logLevel = known
            }
            self.options = options
        } catch { throw .settings(error) }
    }

    /// Reads how much disk space stays free for metadata and deletes.
    private static func setSpace(
        in options: inout NodeOptions, from sources: SettingSources
    ) throws(SettingsError) {
        if let mebibytes = try sources.number("low-space-mib", in: Self.lowSpaceRange) {
            options.lowSpaceBytes = UInt64(mebibytes) << 20
        }
        if let mebibytes = try sources.number("ballast-mib", in: Self.ballastRange) {
            options.ballastBytes = UInt64(mebibytes) << 20
        }
        if let mebibytes = try sources.number("reserve-mib", in: Self.reserveRange) {
            options.reserveBytes = UInt64(mebibytes) << 20
        }
        let least = options.minReserveBytes
        guard options.reserveBytes >= least else {
            throw .malformed(
                sources.find("reserve-mib")?.origin ?? "the reserve when not given",
                value: "\(options.reserveBytes >> 20)",
                wanted: "at least \((least + (1 << 20) - 1) >> 20), which the ballast and five "
                    + "quarters of --low-space-mib make")
        }
    }

    /// The number of loops, which must exist before the settings are checked. `init` refuses a
    /// malformed number.
    ///
    /// Measured with five nodes on two processors: with two loops for each node instead of one,
    /// large objects are stored and read 10 % faster, and served from memory 40 % faster.
    static func loopCount(_ parsed: ParsedOptions) -> Int {
        let sources = SettingSources(options: parsed, variables: ProgramEnvironment.variables)
        if let count = sources.find("loops").flatMap({ Int($0.value) }),
            self.loopsRange.contains(count)
        {
            return count
        }
        return min(2, ProgramEnvironment.processorCount)
    }

    /// Returns after the node has shut down.
    func run(in environment: RealEnvironment) async throws(CommandError) {
        ProgramEnvironment.keepNewFilesPrivate()
        ResourceLimits.raiseDescriptorLimit()
        let signals: SignalStream
        do throws(StreamError) {
            signals = try await environment.catchSignals([.terminate, .interrupt])
        } catch { throw .failed("signals cannot be caught: \(error)") }
        defer { signals.close() }
        let running = Mutex<Node?>(nil)
        let end = environment.loops[0].spawn {
            _ = await signals.next()
            // The node has acknowledged nothing yet, and its files survive a crash.
            guard let node = running.withLock({ $0 }) else {
                environment.terminate(status: 1, reason: "stopped by a signal while starting")
            }
            Self.limitDrain(signals, environment)
            await node.stop(by: environment.now + Self.drainTimeout)
        }
        let node = try await self.start(in: environment)
        running.withLock { $0 = node }
        await end.finished()
    }

    private func start(in environment: RealEnvironment) async throws(CommandError) -> Node {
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
            return try await Node.start(
                identity, self.options, security: security, in: environment,
                stores: RocksStoreFactory())
        } catch { throw .failed("\(error)") }
    }

    /// Ends the process if the drain takes too long, or at a second signal. Both are safe, because
    /// acknowledged writes survive a crash.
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

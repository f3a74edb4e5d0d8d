import ChunkStore
import FileClient
import Health
import IORuntime
import Node
import Primitives
import Settings

/// `holdfast disk`: edits the `DiskList` of this machine's node, and watches the node follow it.
struct DiskCommand: Sendable {
    static let subcommand = Subcommand(
        name: "disk", summary: NodeCommand.subcommand.summary,
        help: """
            \(Self.verbs.usage(of: "disk"))

            Manage the chunk disks of this machine's node while it runs. A DISK is a path
            or an ID.

            \(Self.verbs.summaries)

              --adopt       add: take over the disks of a removed node, with their chunks
              --force       add: accept a PATH that isn't empty, or shares its file system;
                            remove: give up a disk although it works
              --lost        remove it with its chunks, which other nodes then restore
              --data DIR    the node's data directory (default: \(Self.packagedDirectory))
              --admin ADDR  its admin address, or --dir DIR for its identity, if unusual

            """,
        verbs: Self.verbs, shared: ["data", "dir", "admin", "config"])

    private static let packagedDirectory = "/var/lib/holdfast"
    /// How often a change is looked for in the node's report, twice a second.
    private static let maxPolls = 30

    private static let verbs: [Verb] = [
        Verb("list", help: "show each disk's state and space") {
            try await Self($0).list()
        },
        Verb(
            "add", "PATH… [--adopt] [--force]",
            help: "use the disk that is mounted at PATH, take one back, or cancel its drain"
        ) { try await Self($0).add() },
        Verb(
            "drain", "DISK",
            help: "move its chunks to the node's other disks, and wait. The node continues if "
                + "you interrupt the command"
        ) { try await Self($0).drain() },
        Verb(
            "remove", "DISK [--lost] [--force]",
            help: "stop using a drained disk; nothing is erased"
        ) { try await Self($0).remove() }.unless(.alreadyAbsent) { call in
            try await Self(call).isUnlisted()
        },
    ]

    private let call: Invocation
    private let directory: String

    private init(_ call: Invocation) {
        let sources = SettingSources(options: call.options, variables: ProgramEnvironment.variables)
        self.call = call
        // As in other commands, `--dir` may be the data directory.
        let given = sources.find("dir")?.value
        // Only a store's data directory has `index`.
        let store = given.flatMap { ProgramEnvironment.realPath($0 + "/index") == nil ? nil : $0 }
        self.directory = Self.path(sources.find("data")?.value ?? store ?? Self.packagedDirectory)
    }

    private static func path(_ text: String) -> String {
        String(InitCommand.absolute(text).withoutTrailingSlash)
    }

    private func list() async throws {
        let header = ["ID", "PATH", "STATE", "CHUNKS", "USED", "FREE", "SIZE", ""]
        let disks = try await self.reports()
        try self.call.list(disks, header: header, json: { $0 }) {
            let sizes = [$0.usedBytes, $0.usableBytes, $0.capacityBytes]
            return [$0.id, $0.path, $0.stateName, $0.capacityBytes > 0 ? "\($0.chunks)" : "-"]
                + sizes.map { TransferText.size($0) } + [$0.cause ?? ""]
        }
    }

    private func add() async throws {
        let environment = self.call.environment
        let isAdopting = self.call.options.flag("adopt")
        let removed: [NodeID] = try await isAdopting ? self.removedNodes() : []
        let ids = try await self.edit { list in
            try self.call.operands.map(Self.path).compactMap { path in
                try list.add(
                    path, random: environment.randomNumber(),
                    isForced: self.call.options.flag("force"), adopting: removed, environment.files)
                return try DiskList.id(at: path, environment.files)
            }
        }
        try await self.wait(for: "added") { disks in
            ids.allSatisfy { id in
                disks.contains {
                    $0.id == id && ($0.isReadOnly || [.online, .opening].contains($0.state))
                }
            }
        }
        guard !isAdopting else {
            return OutputLine.write(
                "The chunks count once they are verified; see `holdfast status`.")
        }
        OutputLine.write(
            "More disks add space, but no safety: a node keeps one copy of each chunk. If it is\n"
                + "your only node, use RAID or ZFS instead.")
    }

    private func removedNodes() async throws -> [NodeID] {
        let cluster = try await self.owner()?.cluster ?? ""
        let identity = try self.call.options.clusterDirectory()
        return try await self.call.environment.withFiles { files in
            try OperatorIdentity.removedNodes(of: cluster, in: identity, files)
        }
    }

    private func drain() async throws {
        let disks = try await self.reportsOnceOpen()
        let id = try await self.edit { list in
            let id = try self.operand(in: list).id
            if let cause = disks.first(where: { $0.id == id && $0.state == .offline })?.cause {
                throw CommandError.failed(
                    "the disk is offline: \(cause). Fix that, or remove it with --lost")
            }
            try list.drain(id)
            // Earlier drains and read-only disks need their space too.
            var draining = list.entries.filter(\.isDraining).map(\.id)
            draining += disks.filter(\.isReadOnly).map(\.id)
            let leaving = disks.filter { draining.contains($0.id) && $0.state != .offline }
            let lacking = ChunkSpace(disks.filter { !draining.contains($0.id) })
                .shortfall(adding: leaving.reduce(0) { $0 + $1.usedBytes })
            guard lacking == 0 else {
                throw CommandError.failed(
                    disks.contains { $0.state == .opening }
                        ? "a disk is still opening; try again when `holdfast disk list` shows it "
                            + "as online"
                        : "the other disks lack \(TransferText.size(lacking)); add one first")
            }
            return id
        }
        var (fewest, idlePolls) = (UInt64.max, 0)
        while let disk = try await self.reports().first(where: { $0.id == id }),
            disk.state != .offline
        {
            if disk.state == .draining, disk.chunks == 0 {
                return OutputLine.write("drained; now run `holdfast disk remove \(disk.path)`")
            }
            if disk.chunks < fewest {
                let chunks = TransferText.counted(disk.chunks, "chunk")
                ErrorLine.note("\(chunks) left, \(TransferText.size(disk.usedBytes))")
                (fewest, idlePolls) = (disk.chunks, 0)
            }
            idlePolls += 1
            if idlePolls == Self.maxPolls {
                ErrorLine.note(
                    "no progress; see the node's log. `holdfast scrub` replaces corrupt chunks")
            }
            try await self.call.environment.loops[0].sleep(for: .seconds(2))
        }
        throw CommandError.failed("the disk is offline; see `holdfast disk list`")
    }

    private func remove() async throws {
        let isLost = self.call.options.flag("lost")
        let disks = try await isLost ? self.reportsIfRunning() ?? [] : self.reports()
        let id = try await self.edit { list in
            let entry = try self.operand(in: list)
            let disk = disks.first { $0.id == entry.id }
            guard isLost || entry.isDraining && disk?.state == .draining && disk?.chunks == 0 else {
                throw CommandError.failed(
                    "\(entry.path) may hold chunks. Drain it first, or give them up with --lost")
            }
            guard disk?.state != .online || self.call.options.flag("force") else {
                throw CommandError.failed(
                    "\(entry.path) is working; see `holdfast disk list`. Drain it, or add --force")
            }
            try list.remove(entry.id)
            return entry.id
        }
        try await self.wait(for: "removed") { !$0.contains { $0.id == id } }
    }

    private func isUnlisted() async throws -> Bool {
        let name = self.call.operands[0]
        let list = try await self.call.environment.withFiles {
            try DiskList(of: self.directory, $0)
        }
        return !list.entries.contains { $0.id == name || $0.path == Self.path(name) }
    }

    private func operand(in list: DiskList) throws -> DiskList.Entry {
        let name = self.call.operands[0]
        return try list.entries.first { $0.id == name }
            ?? list.entries[list.position(of: Self.path(name))]
    }

    // MARK: The node

    /// Changes the list as the node's user, who must be able to write to the disks.
    private func edit<Value: Sendable>(
        _ change: @escaping @Sendable (inout DiskList) throws -> Value
    ) async throws -> Value {
        _ = try await self.owner()
        let disks = await self.reportsIfRunning() ?? []
        ProgramEnvironment.keepNewFilesPrivate()
        try ProgramEnvironment.becomeOwner(of: self.directory)
        return try await self.call.environment.withFiles { files in
            let lock = try files.open(self.directory + "/disks.lock", .openOrCreate)
            defer { lock.close() }
            guard try lock.tryLock() else {
                throw CommandError.failed("the list is being changed", code: .busy)
            }
            var list = try DiskList(of: self.directory, files)
            // Offline disks may hang, so `DiskList.add` must know not to look at them.
            list.offline = disks.filter { $0.state == .offline }.map(\.id)
            // Disks that have swapped paths go by their current ones.
            let paths = list.entries.map(\.path)
            for (position, entry) in list.entries.enumerated() {
                let found = disks.first { $0.id == entry.id && $0.state != .offline }?.path
                if let found, paths.contains(found) { list.entries[position].path = found }
            }
            let value = try change(&list)
            try list.save(files)
            return value
        }
    }

    /// Returns the node whose data directory this is.
    private func owner() async throws -> (cluster: String, node: NodeID)? {
        try await self.call.environment.withFiles { files in
            try DataDirectory.checkFormat(of: self.directory, files)
            guard try files.exists(self.directory + "/index") else {
                throw CommandError.usage("no store has run in \(self.directory); see --data")
            }
            return DiskList.owner(in: try files.contents(of: self.directory + "/node"))
        }
    }

    private func reports() async throws -> [NodeReport.ChunkDisk] {
        let (environment, node) = (self.call.environment, try await self.owner()?.node.rawValue)
        let (client, addresses) = try await self.call.options.admin(in: environment)
        for case .success(let report) in await client.reports(at: addresses)
        where report.node == node {
            if let store = report.store { return store.disks }
        }
        throw CommandError.failed(
            "the node isn't responding; start it, or pass --admin", code: .unavailable)
    }

    /// Waits up to `maxPolls` for disks that are opening, whose free space is still unknown.
    private func reportsOnceOpen() async throws -> [NodeReport.ChunkDisk] {
        for _ in 0..<Self.maxPolls {
            let disks = try await self.reports()
            guard disks.contains(where: { $0.state == .opening }) else { return disks }
            try await self.call.environment.loops[0].sleep(for: .milliseconds(500))
        }
        return try await self.reports()
    }

    private func reportsIfRunning() async -> [NodeReport.ChunkDisk]? {
        do { return try await self.reports() } catch { return nil }
    }

    private func wait(for change: String, _ isDone: ([NodeReport.ChunkDisk]) -> Bool) async throws {
        for _ in 0..<Self.maxPolls {
            guard let disks = await self.reportsIfRunning() else {
                return Results.write(
                    "\(change), but the node isn't responding to confirm it",
                    json: ["confirmed": false])
            }
            if isDone(disks) { return Results.write(change, json: ["confirmed": true]) }
            try await self.call.environment.loops[0].sleep(for: .milliseconds(500))
        }
        throw CommandError.failed("\(change), but without effect; see `holdfast disk list`")
    }
}

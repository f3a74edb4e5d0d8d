import Primitives
@_spi(Testing) import SyncPlan

/// A server and devices that sync with it. It checks each plan as it runs it.
final class ModelWorld {
    /// The number of turns per device in which all changes must have been synced.
    private static let maxTurns = 60

    var server = ModelTree()
    let devices: [ModelDevice]
    var random: SeededGenerator
    /// The contents that users have written, and that no user has overwritten or deleted.
    private(set) var mustSurvive: Set<Int> = []
    /// The steps that have succeeded.
    var performed: [ModelStep] = []
    /// Whether a device may be interrupted: it restarts, loses responses, or skips work.
    var hasFaults = false
    /// Whether the server knows the hash of each new version.
    var hashesAll = false
    /// What happens between a plan and its steps, if faults are on.
    var interference: () -> Void = {}
    /// If set, it checks each step on the server. That is exact only if one device writes.
    var audience: ModelAudience?
    private var now = Timestamp(milliseconds: 0)
    private var trace: [String]
    private var nextValue = 100

    init(seed: Int, devices: Int = 2) throws {
        self.trace = ["seed \(seed)"]
        self.random = SeededGenerator(seed: UInt64(seed))
        self.devices = try ["ann", "bob", "cat"].prefix(devices).map { try ModelDevice($0) }
    }

    func chance(_ percent: Int) -> Bool { Int.random(in: 0..<100, using: &self.random) < percent }

    private func fault(_ percent: Int) -> Bool { self.hasFaults && self.chance(percent) }

    /// Runs `body`, and adds what has happened to any error.
    func explaining(_ body: () throws -> Void) throws {
        do { try body() } catch {
            let disks = self.devices.map { "\($0.name): \($0.disk.listing())" }
            let lines = ["\(error)", "server: \(self.server.listing())"] + disks + self.trace
            throw Violation(lines.prefix(400).joined(separator: "\n"))
        }
    }

    // MARK: Users

    /// Runs a user's script on a device, or else on the server. Each script takes a minute.
    func edit(_ device: ModelDevice?, _ script: String) {
        self.trace.append("\(device?.name ?? "server")$ \(script)")
        self.now = self.now + .seconds(60)
        let before = (device?.disk ?? self.server).items
        if let device {
            device.disk.run(script, at: self.now)
            self.audience?.noteContents(of: device.disk)
        } else {
            self.server.run(script, at: self.now, isHashed: self.chance(70) || self.hashesAll)
        }
        let after = (device?.disk ?? self.server).items
        self.mustSurvive.subtract(
            before.compactMap { after[$0]?.value == $1.value ? nil : $1.value })
        guard script != "restore" else { return }
        let written = after.compactMap { before[$0]?.value == $1.value ? nil : $1.value }
        self.mustSurvive.formUnion(written.filter { $0.magnitude >= 100 })
    }

    /// Returns a random script. Most contents are unique, and those below 100 are not.
    func randomScript(for tree: ModelTree) -> String {
        self.nextValue += 1
        let value = self.chance(15) ? self.nextValue % 2 + 1 : self.nextValue
        return tree.randomScript(writing: self.chance(8) ? -value : value, using: &self.random)
    }

    func editRandomly(_ device: ModelDevice?) {
        self.edit(device, self.randomScript(for: device?.disk ?? self.server))
    }

    func exclude(_ paths: [String], on device: ModelDevice) {
        self.trace.append("\(device.name) excludes \(paths)")
        device.exclude(paths)
    }

    // MARK: Agents

    /// Syncs without faults until no device has anything left to do.
    func settle(_ devices: [ModelDevice]? = nil) throws {
        self.hasFaults = false
        for _ in 0..<Self.maxTurns {
            let order = (devices ?? self.devices).shuffled(using: &self.random)
            if try order.map({ try self.turn($0) }).allSatisfy({ $0.steps.isEmpty }) { return }
        }
        throw Violation("syncing doesn't terminate")
    }

    /// Lets the agents' daily review pass, if a temporary name has stayed on the server.
    func outlastTemporaryNames() throws {
        guard self.server.items.values.contains(where: { Planner.isTemporary(name: $0.name) })
        else { return }
        self.trace.append("a day passes")
        self.now = self.now + .seconds(24 * 3_600)
        for device in self.devices { device.trees.reviewTemporaryNames(olderThan: self.now) }
        try self.settle()
    }

    /// Lets a device look at both sides, plan, and run the steps in a random order.
    @discardableResult
    func turn(
        _ device: ModelDevice, busy: Set<EntryID> = [], hasScannedAll: Bool = true,
        holding isHeld: (EntryID) -> Bool = { _ in false }
    ) throws -> Plan {
        let trees = device.trees
        if !self.fault(50) {
            for (id, change, stamp) in device.responses { trees.didSend(id, change, stamp: stamp) }
            device.responses = []
        }
        if !device.hasScanned {
            device.scan()
            Planner.recordAgreements(in: trees)
        }
        try device.follow(self.server, isComplete: self.fault(5))
        let isFresh = !self.fault(15) && hasScannedAll
        if isFresh { device.scan() }
        for id in trees.openIDs where trees[id]?.awaitsApproval == true && !self.fault(20) {
            trees.approveDeletion(id)
        }
        let held = Set(trees.openIDs.filter { self.fault(10) || isHeld($0) })
        let planner = Planner(
            trees,
            Planner.Context(
                isWritable: device.isWritable, now: self.now, user: device.name,
                busy: busy.union(device.responses.map(\.id)), isHeld: held.contains,
                hasScannedAll: hasScannedAll, isConfirmed: { _ in true }))
        let plan = planner.plan()
        self.audience?.noteFolders(of: device, on: self.server)
        guard plan.steps.allSatisfy(planner.isCurrent) else { throw Violation("a step is stale") }
        let steps = try plan.steps.shuffled(using: &self.random).map {
            try ModelStep($0, on: device, now: self.now)
        }
        self.trace.append("\(device.name) plans\(isFresh ? "" : " without a scan")")
        // A step may fail because a withheld item has its name.
        if isFresh, device.withheld.isEmpty { try self.checkOrder(of: steps, on: device) }
        let changes = steps.map { $0.changedSide == .local ? nil : trees.willSend($0.step) }
        for step in plan.steps {
            if case .download = step.operation { trees.willDownload(step.id) }
        }
        try trees.commit()
        for (step, change) in zip(steps, changes) where !self.fault(10) {
            if self.fault(10) { self.interference() }
            try self.run(step, change, on: device)
        }
        if self.fault(15) {
            self.trace.append("\(device.name) restarts")
            try device.restart()
        }
        return plan
    }

    /// Lets a device work during a long pass of the feed, with `edit` before each round. Outcomes
    /// on the server are recorded only afterwards.
    func stall(_ device: ModelDevice, rounds: Int, edit: () -> Void = {}) throws {
        var context = Planner.Context(isWritable: true, now: self.now, user: device.name)
        let trees = device.trees
        var outcomes: [() -> Void] = []
        for _ in 0..<rounds {
            edit()
            device.scan()
            for id in trees.openIDs where trees[id]?.awaitsApproval == true {
                trees.approveDeletion(id)
            }
            context.now = self.now
            let steps = try Planner(trees, context).plan().steps.map {
                (try ModelStep($0, on: device, now: self.now), trees.willSend($0))
            }
            for (step, change) in steps {
                guard step.changedSide == .remote else {
                    try self.run(step, change, on: device)
                    continue
                }
                context.busy.insert(step.step.id)
                let number = step.perform(disk: &device.disk, server: &self.server)
                self.trace.append("  \(step.step) during a pass: \(number != nil)")
                guard let number else { continue }
                outcomes.append { [server] in
                    step.record(number, on: device, server: server)
                    guard let change, let item = server.items[number] else { return }
                    trees.didSend(step.step.id, change, stamp: RemoteStamp(number, item))
                }
            }
        }
        for record in outcomes { record() }
    }

    private func run(_ step: ModelStep, _ change: SentChange?, on device: ModelDevice) throws {
        let side: Side = step.entry.local == nil ? .remote : .local
        let path = device.trees.path(of: step.step.id, on: side) ?? ""
        let target = step.target.map { " -> #\($0.parent.rawValue)/\($0.name)" } ?? ""
        let operation = "\(step.step.operation)".prefix { $0 != "(" }
        let changed = step.changedSide.map { " \($0)" } ?? ""
        var line = "  \(operation)\(changed) #\(step.step.id.rawValue) \(path)\(target)"
        defer { self.trace.append(line) }
        let before = self.server
        guard let number = step.perform(disk: &device.disk, server: &self.server) else {
            return line += ": failed"
        }
        if step.step.operation == .download(keepsLocal: true), device.isWritable,
            let value = step.entry.local?.content?.value, value.magnitude >= 100,
            before.items[step.entry.remoteStamp?.number ?? 0]?.versions.contains(value) == true
        {
            throw Violation("\(value) became a conflict copy, although the server had received it")
        }
        self.performed.append(step)
        try self.audience?.check(self.server)
        if step.changedSide == .remote, self.fault(25) { return line += ": response lost" }
        step.record(number, on: device, server: self.server)
        guard let change, let item = self.server.items[number] else { return }
        if step.step.operation == .upload, self.fault(25) {
            line += ": response delayed"
            device.responses.append((step.step.id, change, RemoteStamp(number, item)))
        } else {
            device.trees.didSend(step.step.id, change, stamp: RemoteStamp(number, item))
        }
    }

    // MARK: Properties

    /// Checks that all steps succeed both forwards and backwards, with the same result.
    private func checkOrder(of steps: [ModelStep], on device: ModelDevice) throws {
        guard Set(steps.map(\.step.id)).count == steps.count else {
            throw Violation("an entry has two steps")
        }
        guard device.isWritable || steps.allSatisfy({ $0.changedSide != .remote }) else {
            throw Violation("\(device.name) writes with read-only access")
        }
        guard steps.contains(where: { $0.changedSide != nil }) else { return }
        let results = try [steps, steps.reversed()].map { steps in
            var (disk, server) = (device.disk, self.server)
            for step in steps where step.perform(disk: &disk, server: &server) == nil {
                throw Violation("\(step.step) fails on \(device.name) in \(steps.map(\.step))")
            }
            return [disk.listing(), server.listing()]
        }
        guard results[0] == results[1] else { throw Violation("the order matters: \(results)") }
    }

    /// Checks that every device has the server's files, and that no edit was lost.
    func checkConvergence() throws {
        var values = Set(self.server.items.values.compactMap(\.value))
        for device in self.devices {
            let (disk, trees) = (device.disk, device.trees)
            let expected = self.server.listing {
                device.ignores($0, in: self.server)
                    || trees.rules.deselects(self.server.path(of: $0))
            }
            let actual = disk.listing {
                guard !device.ignores($0, in: disk) else { return true }
                return trees.entry(withInode: $0)?.isLeftover == true
                    && disk.below($0) { device.ignores($0, in: disk) }.allSatisfy {
                        disk.items[$0]?.isFolder == true
                    }
            }
            guard device.isWritable ? actual == expected : Set(expected).isSubset(of: actual) else {
                throw Violation("\(device.name) differs from the server")
            }
            let open = trees.openIDs.compactMap { trees[$0] }.filter { !$0.isLeftover }
            guard open.isEmpty || !device.isWritable else {
                throw Violation("\(device.name) still has changes: \(open)")
            }
            values.formUnion(disk.items.values.compactMap(\.value))
        }
        guard self.mustSurvive.isSubset(of: values) else {
            throw Violation("lost \(self.mustSurvive.subtracting(values).sorted())")
        }
    }
}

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
    /// Whether the server knows no conditions on readers and no atomic batches.
    var isServerOld = false
    /// Whether users confirm each question at once.
    var confirmsAll = true
    private var now = Timestamp(milliseconds: 0)
    private var trace: [String]
    private var nextValue = 100
    private var hasHadShares = false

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
        let old = device?.disk ?? self.server
        let before = old.items
        if let device {
            device.disk.run(script, at: self.now)
            self.audience?.noteContents(of: device.disk, since: old)
        } else {
            self.server.run(script, at: self.now, isHashed: self.chance(70) || self.hashesAll)
        }
        let after = (device?.disk ?? self.server).items
        self.mustSurvive.subtract(
            before.compactMap { after[$0]?.value == $1.value ? nil : $1.value })
        guard script != "restore" else { return }
        let written = after.compactMap { before[$0]?.value == $1.value ? nil : $1.value }
        if device == nil { self.audience?.excused.formUnion(written) }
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

    /// Answers the questions that a device has. A confirmation excuses only their items.
    func answer(_ answer: Question.Answer, on device: ModelDevice) {
        for question in exchange(&device.questions, with: []) {
            self.trace.append(
                "\(device.name) answers \(question.kind) \(question.items): \(answer)")
            device.trees.answerMove(question, answer)
            let numbers = question.items.compactMap { device.trees[$0]?.remoteStamp?.number }
            if answer == .confirm, question.kind == .move {
                let all = numbers.flatMap { [$0] + self.server.below($0) }
                self.audience?.excused.formUnion(all.compactMap { self.server.items[$0]?.value })
            }
        }
    }

    // MARK: Agents

    /// Syncs without faults until no device has anything left to do.
    func settle(_ devices: [ModelDevice]? = nil) throws {
        (self.hasFaults, self.confirmsAll) = (false, true)
        for _ in 0..<Self.maxTurns {
            let order = (devices ?? self.devices).shuffled(using: &self.random)
            let plans = try order.map { try self.turn($0) }
            // A plan that finds a move by its hash can leave a deletion for the next one.
            let hasDeletions = order.map(\.trees).contains { trees in
                trees.openIDs.contains { trees[$0]?.awaitsApproval == true }
            }
            if plans.allSatisfy(\.isIdle), !hasDeletions { return }
        }
        throw Violation("syncing doesn't terminate")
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
        let moved =
            device.hasBirthTimes
            ? []
            : HashedMoves(
                in: trees, busy: busy.union(device.responses.map(\.id)), isStuck: { _ in false }
            ).sources
        for id in trees.openIDs where trees[id]?.awaitsApproval == true && !self.fault(20) {
            if !moved.contains(id) { trees.approveDeletion(id) }
        }
        let held = Set(trees.openIDs.filter { self.fault(10) || isHeld($0) })
        let planner = Planner(
            trees,
            Planner.Context(
                isWritable: device.isWritable, now: self.now, user: device.name,
                busy: busy.union(device.responses.map(\.id)), isHeld: held.contains,
                hasScannedAll: hasScannedAll, editable: device.editable,
                trustsInodes: device.hasBirthTimes))
        let plan = planner.plan()
        trees.ask(plan.questions)
        device.questions = plan.questions
        try self.checkNeed(of: plan.questions)
        self.audience?.noteFolders(of: device, on: self.server)
        guard plan.steps.allSatisfy({ planner.isCurrent($0) || $0.isAside }) else {
            throw Violation("a step is stale")
        }
        let atomic = try plan.atomic.map { try ModelStep($0, on: device, now: self.now) }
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
        let atomicChanges = plan.atomic.map(trees.willSend)
        try trees.commit()
        let isAtomicFirst = self.chance(50)
        if isAtomicFirst { try self.run(atomic, atomicChanges, on: device) }
        for (step, change) in zip(steps, changes) where !self.fault(10) {
            if self.fault(10) { self.interference() }
            try self.run(step, change, on: device)
        }
        if !isAtomicFirst { try self.run(atomic, atomicChanges, on: device) }
        if self.confirmsAll { self.answer(.confirm, on: device) }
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
        if let code = step.refusal(from: before, to: self.server, isServerOld: self.isServerOld) {
            self.server = before
            _ = device.trees.didRefuse(step.step.operation, of: step.entry, code: code)
            return line += ": \(code)"
        }
        if step.step.operation == .download(keepsLocal: true), device.isWritable,
            let value = step.entry.local?.content?.value, value.magnitude >= 100,
            before.items[step.entry.remoteStamp?.number ?? 0]?.versions.contains(value) == true
        {
            throw Violation("\(value) became a conflict copy, although the server had received it")
        }
        self.performed.append(step)
        try self.checkServer()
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

    private func run(_ steps: [ModelStep], _ changes: [SentChange?], on device: ModelDevice) throws
    {
        guard !steps.isEmpty, !self.fault(10) else { return }
        self.trace.append(
            "  at once: \(steps.map { "#\($0.step.id.rawValue) \($0.step.operation)" })")
        guard let new = ModelStep.rearranging(self.server, by: steps) else {
            return self.trace.append("    failed")
        }
        let codes = steps.map {
            self.isServerOld
                ? "unsupported" : $0.refusal(from: self.server, to: new, isServerOld: false)
        }
        guard codes.allSatisfy({ $0 == nil }) else {
            for case (let step, let code?) in zip(steps, codes) {
                _ = device.trees.didRefuse(step.step.operation, of: step.entry, code: code)
            }
            return self.trace.append("    \(codes)")
        }
        self.server = new
        self.performed += steps
        try self.checkServer()
        guard !self.fault(25) else { return self.trace.append("    response lost") }
        for (step, change) in zip(steps, changes) {
            let number = step.entry.remoteStamp?.number ?? 0
            step.record(number, on: device, server: new)
            guard let change, let item = new.items[number] else { continue }
            device.trees.didSend(step.step.id, change, stamp: RemoteStamp(number, item))
        }
    }

    // MARK: Properties

    private func checkServer() throws {
        try self.audience?.check(self.server)
        // Without birth times, a crash can make a local temporary name look like the user's.
        guard !self.isServerOld, self.devices.allSatisfy(\.hasBirthTimes),
            let step = self.performed.last,
            let name = step.target?.name, step.changedSide == .remote, name.contains("(moving"),
            name != step.entry.local?.place.name
        else { return }
        throw Violation("the server has a name that no user typed: \(name)")
    }

    private func checkNeed(of questions: [Question]) throws {
        let hasShares = self.server.items.values.contains { !$0.readers.isEmpty }
        self.hasHadShares = self.hasHadShares || hasShares
        guard questions.isEmpty || self.hasHadShares || self.isServerOld else {
            throw Violation("a question is needless, since nothing is shared")
        }
    }

    /// Checks that all steps succeed both forwards and backwards, with the same result.
    private func checkOrder(of steps: [ModelStep], on device: ModelDevice) throws {
        guard Set(steps.map(\.step.id)).count == steps.count else {
            throw Violation("an entry has two steps")
        }
        guard
            device.isWritable || !device.editable.isEmpty
                || steps.allSatisfy({ $0.changedSide != .remote })
        else {
            throw Violation("\(device.name) writes with read-only access")
        }
        // Any other step below such a move makes it fail, and be planned again.
        guard steps.contains(where: { $0.changedSide != nil }),
            !steps.contains(where: { $0.step.conditions.contains(.unchanged) })
        else { return }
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

extension Plan {
    var isIdle: Bool { self.steps.isEmpty && self.atomic.isEmpty && self.questions.isEmpty }
}

extension Step {
    fileprivate var isAside: Bool { if case .renameAside = self.operation { true } else { false } }
}

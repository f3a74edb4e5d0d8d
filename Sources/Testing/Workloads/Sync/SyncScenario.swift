import Primitives
import SimulatedRuntime

/// The devices, the workload and the faults that a seed determines. Each feature is absent from
/// many seeds, because some bugs only show in its absence.
struct SyncScenario {
    static let ignoredName = ".a.swp"

    let nodeCount: Int
    /// The file system of each device.
    let devices: [FolderConditions]
    /// Whether only the first device's user writes. Its agent must then never change the folder,
    /// which rules out false conflicts and deleted files that return.
    let hasOneWriter: Bool
    /// Whether the only writer reorganizes files across shares, which a `ShareViewer` watches.
    let hasViewer: Bool
    /// Whether a program also changes the drive through the API.
    let hasDriveWriter: Bool
    /// Whether the devices sync a folder that is shared between two users, or else a whole drive.
    let isShared: Bool
    /// Whether another user's folder is synced inside the drive's.
    let hasShareInside: Bool
    /// Whether users change the ignore file and the selective sync.
    let changesRules: Bool
    let unmounts: Bool
    /// Whether the last device only receives at first, and then becomes a clone of the first.
    let hasClone: Bool
    /// Whether the folder starts with albums, which users renumber, share and delete in bulk.
    let hasAlbums: Bool
    /// Whether the only writer's device excludes a folder inside one of those.
    let hasExclusion: Bool
    /// Whether a project with an ignored file is moved into the share inside the folder.
    let hasIgnoredFile: Bool
    /// Whether both of the viewer's folders are shared with one user. Otherwise one has a link.
    let hasOneRecipient: Bool
    let hasFaults: Bool
    /// The names of files and folders. They are few, so that edits collide.
    let names: [String]
    /// What users do, repeated by weight.
    let actions: [DeviceUser.Action]
    /// The sizes of new files in bytes, repeated by weight.
    let sizes: [Int]
    /// The probability that a user syncs an edit to the disk.
    let syncProbability: Double
    /// The probabilities that one of an agent's system calls is preceded by an edit, or is soon
    /// followed by a crash or a broken connection.
    let raceProbability: Double
    let interruptionProbability: Double
    /// The probability that an agent's thread is suspended before a system call.
    let preemptionProbability: Double
    let rates: FaultRates
    /// The faults of the devices, and after them of the nodes.
    let faults: FaultPlan

    init(span: Duration, _ reduction: SyncReduction, _ random: inout SeededGenerator) {
        // A separate generator leaves the other seeds' scenarios as they were.
        var copy = random
        self.hasViewer = StableHash.mix(copy.next()).isMultiple(of: 4)
        var stories = SeededGenerator(seed: copy.next())
        // A feature that is switched off still draws its numbers, so that the others stay the same.
        self.nodeCount = random.chance(0.8) || !reduction.has(.otherNodes) ? 1 : 3
        self.devices = (0..<2 + random.below(2)).map { _ in Self.fileSystem(&random) }
            .prefix(!reduction.has(.otherDevices) ? 1 : reduction.has(.thirdDevice) ? 3 : 2)
            .map { reduction.has(.oddDisks) ? $0 : FolderConditions() }
        self.hasOneWriter = random.chance(0.25) || self.hasViewer
        self.hasDriveWriter = !self.hasOneWriter && random.chance(0.5)
        self.isShared = random.chance(0.4) && !self.hasViewer
        self.hasShareInside = !self.isShared && !self.hasOneWriter && random.chance(0.5)
        self.changesRules = !self.hasOneWriter && random.chance(0.2)
        self.unmounts = random.chance(0.2)
        self.hasClone =
            !self.hasOneWriter && random.chance(0.3) && reduction.has(.clone)
            && self.devices.count > 1
        self.hasAlbums = stories.chance(self.hasViewer ? 0.8 : 0.15)
        self.hasExclusion = stories.chance(0.5) && self.hasAlbums && self.hasViewer
        self.hasIgnoredFile = stories.chance(0.7) && self.hasShareInside && !self.changesRules
        self.hasOneRecipient = stories.chance(0.2)
        self.names =
            ["a", "b", "c.txt", "d", "e", "f"].prefix(2 + random.below(5))
            + (random.chance(0.3) ? ["A", "\u{fc}", "u\u{308}"] : [])
            + (random.chance(0.2) ? [Self.ignoredName] : [])
        self.actions =
            [.create]
            + DeviceUser.Action.allCases.flatMap {
                Array(repeating: $0, count: random.chance(0.4) ? 0 : 1 + random.below(3))
            }
        self.sizes =
            [10, 10, 10, 10, 20, 100, 2000, 9000] + (random.chance(0.25) ? [300_000] : [])
            + (random.chance(0.02) ? [4_300_000] : [])
        self.syncProbability = random.chance(0.5) ? 1 : 0.5
        let races = random.chance(0.5) ? 0 : random.number(in: 0...0.03)
        self.raceProbability = reduction.has(.races) ? races : 0
        let preemptions = stories.chance(0.5) ? 0 : stories.number(in: 0...0.05)
        self.preemptionProbability = reduction.has(.preemption) ? preemptions : 0
        let hasFaults = random.chance(0.8) && reduction.has(.faults)
        self.hasFaults = hasFaults
        self.interruptionProbability =
            hasFaults && random.chance(0.6) ? random.number(in: 0...0.03) : 0
        var rates = hasFaults ? FaultRates.swarm(&random) : FaultRates()
        // A node doesn't recover from it.
        rates[.failedSync] = nil
        self.rates = rates
        let count = self.devices.count + self.nodeCount
        let common = FaultPlan(rates, nodeCount: count, span: span, maxDown: count, &random)
        let own = hasFaults ? Self.faults(of: self.devices.count, span, &random) : []
        self.faults = FaultPlan(common.events + own).ending(by: span)
    }

    /// The stories that users play, repeated by weight.
    var stories: [DeviceUser.Story] {
        (self.hasAlbums ? [.renumber, .renumber, .share, .share, .share, .deleteTwice] : [])
            + (self.hasAlbums ? [.passThrough, .createAlbum] : [])
            + (self.hasIgnoredFile ? [.share] : [])
    }

    /// Says how a device's disk differs from ext4.
    static func describe(_ disk: FolderConditions) -> String {
        let ext4 = FolderConditions()
        let traits = [
            (!disk.hasBirthTimes, "no birth times"),
            (disk.inodeOffset > 0, "unstable inode numbers"),
            (!disk.reusesInodes, "no reuse of inodes"),
            (
                disk.timeResolution != ext4.timeResolution,
                "times in steps of \(disk.timeResolution)"
            ),
            (disk.foldsCase, "ignores case"), (!disk.canExchange, "no atomic swap"),
            (disk.maxWatches != ext4.maxWatches, "\(disk.maxWatches) watches"),
            (disk.maxQueuedEvents != ext4.maxQueuedEvents, "queues \(disk.maxQueuedEvents) events"),
            (disk.eventLossProbability > 0, "loses events"),
        ].filter(\.0).map(\.1)
        return traits.isEmpty ? "ext4" : traits.joined(separator: ", ")
    }

    private static func fileSystem(_ random: inout SeededGenerator) -> FolderConditions {
        var conditions = FolderConditions()
        conditions.timeResolution =
            random.pick([.milliseconds(1), .milliseconds(10), .seconds(1), .seconds(2)]) ?? .zero
        conditions.hasBirthTimes = random.chance(0.7)
        if !conditions.hasBirthTimes, random.chance(0.6) { conditions.inodeOffset = 1 }
        conditions.reusesInodes = random.chance(0.7)
        conditions.foldsCase = random.chance(0.25)
        conditions.canExchange = random.chance(0.85)
        if random.chance(0.1) { conditions.maxWatches = random.below(4) }
        if random.chance(0.2) { conditions.maxQueuedEvents = 1 + random.below(4) }
        if random.chance(0.15) { conditions.eventLossProbability = random.number(in: 0...0.5) }
        return conditions
    }

    /// Returns further faults of devices, which fail more often than servers and have less space.
    private static func faults(
        of deviceCount: Int, _ span: Duration, _ random: inout SeededGenerator
    ) -> [FaultPlan.Event] {
        var rates = FaultRates()
        for kind in [FaultKind.crashDuringIO, .powerCut, .fullDisk, .wallClockJump]
        where random.chance(0.4) {
            rates[kind] = FaultRates.Rate(
                every: .seconds(3 + random.below(12)), for: .milliseconds(100)...(.seconds(4)))
        }
        return FaultPlan(rates, nodeCount: deviceCount, span: span, maxDown: deviceCount, &random)
            .events.map { event in
                guard case .fullDisk(let device, let freeBytes) = event.fault else { return event }
                return FaultPlan.Event(
                    start: event.start, length: event.length,
                    fault: .fullDisk(device, freeBytes: freeBytes % 16_384))
            }
    }

    /// Returns a writer's pause between two actions. Some are shorter than a sync, others longer.
    static func pause(_ random: inout SeededGenerator) -> Duration {
        let limit = random.pick([0, 20, 200, 200, 1000, 1000, 5000]) ?? 0
        return random.duration(in: .zero...(.milliseconds(limit)))
    }
}

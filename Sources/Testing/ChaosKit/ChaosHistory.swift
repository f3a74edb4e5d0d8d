import FileClient
import IORuntime
import Primitives

/// The record of a scenario's writes, reads and kills, shared by its tasks.
package actor ChaosHistory {
    /// The nodes killed at one time, and how long recovery took.
    package struct Kill: Sendable {
        package let nodes: [NodeID]
        /// The groups whose leader was killed.
        package let ledGroups: [UInt32]
        package let time: Instant
        /// The time from the kill until a write begun after it was acknowledged, if any was.
        package var firstWrite: Duration?
        /// The time from the kill until every bucket had acknowledged such a write.
        package var everyBucket: Duration?
    }

    /// A read with an incorrect result.
    package struct Violation: Equatable, Sendable {
        package let object: RemotePath
        package let verdict: WriteLedger.Verdict
        package let edge: String
        package let isFinal: Bool
    }

    /// The counts of failed requests, and the last error of each kind.
    package struct Failures: Sendable {
        package fileprivate(set) var lastWrite: String?
        package fileprivate(set) var reads = 0
        package fileprivate(set) var lastRead: String?
        package fileprivate(set) var finalReads = 0
        package fileprivate(set) var lastFinalRead: String?
    }

    package nonisolated let loop: any EventLoop
    package nonisolated var unownedExecutor: UnownedSerialExecutor {
        self.loop.asUnownedSerialExecutor()
    }
    package nonisolated let bucketCount: Int
    package private(set) var ledger = WriteLedger()
    package private(set) var kills: [Kill] = []
    package private(set) var violations: [Violation] = []
    package private(set) var reads = 0
    package private(set) var failures = Failures()
    package private(set) var finalReads = 0
    /// Whether the workload should stop.
    package private(set) var isEnding = false
    package private(set) var longestWriteGap: Duration = .zero
    /// The time of the last acknowledgement, or else of the first write's start.
    private var writeGapStart: Instant?
    /// The buckets that have acknowledged a write since the last kill.
    private var recoveredBuckets: Set<Int> = []
    /// The start of each bucket's latest acknowledged write.
    private var latestWrites: [Int: Instant] = [:]

    package init(bucketCount: Int, on loop: any EventLoop) {
        self.bucketCount = bucketCount
        self.loop = loop
    }

    package func end() { self.isEnding = true }

    // MARK: - Writes

    package func began(_ object: RemotePath, _ content: SeededContent?) -> Instant {
        self.ledger.began(object, content)
        self.writeGapStart = self.writeGapStart ?? self.loop.now
        return self.loop.now
    }

    package func acknowledged(_ object: RemotePath, bucket: Int, began: Instant) {
        let now = self.loop.now
        self.ledger.acknowledged(object)
        self.longestWriteGap = max(self.longestWriteGap, now - (self.writeGapStart ?? began))
        self.writeGapStart = now
        self.latestWrites[bucket] = max(began, self.latestWrites[bucket] ?? began)
        guard var kill = self.kills.last, began >= kill.time else { return }
        kill.firstWrite = kill.firstWrite ?? (now - kill.time)
        self.recoveredBuckets.insert(bucket)
        if self.recoveredBuckets.count == self.bucketCount {
            kill.everyBucket = kill.everyBucket ?? (now - kill.time)
        }
        self.kills[self.kills.count - 1] = kill
    }

    /// Returns whether every bucket has acknowledged a write that began at `time` or later.
    package func hasWrittenEverywhere(since time: Instant) -> Bool {
        self.latestWrites.values.count { $0 >= time } == self.bucketCount
    }

    package func wasNotSent(_ object: RemotePath) { self.ledger.wasNotSent(object) }

    package func becameUnknown(_ object: RemotePath, because error: FileClientError) {
        self.ledger.becameUnknown(object)
        self.failures.lastWrite = "\(error)"
    }

    // MARK: - Kills

    package func killing(_ nodes: [NodeID], leaders: [UInt32: NodeID]) {
        self.recoveredBuckets = []
        let led = leaders.filter { nodes.contains($0.value) }.map(\.key).sorted()
        self.kills.append(Kill(nodes: nodes, ledGroups: led, time: self.loop.now))
    }

    /// Whether every bucket has acknowledged a write since the last kill.
    package var hasRecovered: Bool { self.kills.last?.everyBucket != nil }

    // MARK: - Reads

    package func object(at position: UInt64) -> RemotePath? {
        let objects = self.ledger.objects
        return objects.isEmpty ? nil : objects[Int(position % UInt64(objects.count))]
    }

    package func readFloor(_ object: RemotePath) -> WriteLedger.ReadFloor {
        self.ledger.readFloor(object)
    }

    package func read(
        _ object: RemotePath, _ bytes: [UInt8]?, since floor: WriteLedger.ReadFloor, edge: String,
        isFinal: Bool
    ) {
        if isFinal { self.finalReads += 1 } else { self.reads += 1 }
        let verdict = self.ledger.check(object, read: bytes, since: floor)
        if verdict != .correct {
            self.violations.append(
                Violation(object: object, verdict: verdict, edge: edge, isFinal: isFinal))
        }
    }

    package func readFailed(
        _ object: RemotePath, _ error: FileClientError, edge: String, isFinal: Bool
    ) {
        if case .corrupted = error {
            self.violations.append(
                Violation(object: object, verdict: .corrupt, edge: edge, isFinal: isFinal))
        } else if isFinal {
            self.failures.finalReads += 1
            self.failures.lastFinalRead = "\(error)"
        } else {
            self.failures.reads += 1
            self.failures.lastRead = "\(error)"
        }
    }
}

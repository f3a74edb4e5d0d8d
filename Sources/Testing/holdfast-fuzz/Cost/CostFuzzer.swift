import CFuzzing
import IORuntime
import Primitives
import RequestSamples
import SimulatedRuntime

/// Enlarges the sample requests, and reports those that crash a node or exceed `CostLimit`.
///
/// A round runs the samples in order. Before each one, its attacks run in forked copies of the
/// process, which include the simulated nodes. So an attack finds the state that its sample
/// expects, a measurement can be repeated on that state, and a crash or hang ends only a copy.
struct CostFuzzer {
    private typealias Probe = (attack: CostAttack, size: Int)

    /// How often a probe must fail again, alone, to be a finding.
    private static let confirmations = 2
    private static let hangSeconds: Int32 = 30
    private static let overLimitStatus: Int32 = 3

    private let api = FuzzedAPI()
    private let lines: [APISamples.Line]
    private let listings: [APISamples.Line]
    private let headers: [[UInt8]]
    private let selection: String?
    private let isVerbose: Bool
    /// The index of the probe that a copy ran last.
    private let progress: UnsafeMutablePointer<Int> = holdfast_fuzz_shared_number()
    private(set) var inputCount = 0
    /// The locations that have failed, and aren't attacked again.
    private(set) var findings: Set<[UInt8]> = []

    private static var elapsed: Duration {
        ProgramEnvironment.processorTime + .seconds(holdfast_fuzz_child_seconds())
    }

    init(_ samples: APISamples, only selection: String?, isVerbose: Bool) {
        (self.lines, self.selection, self.isVerbose) = (samples.lines, selection, isVerbose)
        self.listings = samples.lines.filter { $0.file == "listings" }
        // This also initializes the lazy values, which every copy would otherwise pay for.
        let headers = self.api.check(samples).flatMap {
            $0.pieces(between: "||")[0].pieces(between: "|").dropFirst()
        }
        self.headers = Set(headers).filter { $0.first != UInt8(ascii: "@") }.sorted {
            $0.lexicographicallyPrecedes($1)
        }
        if isVerbose { Terminal.write("calibration: \(CostLimit.calibrate())\n", to: .output) }
    }

    /// Replaces each value with marks, and then runs random attacks until `time` has been used.
    mutating func run(for time: Duration, seed: UInt64) {
        var seen: Set<[UInt8]> = []
        self.runRound { target in
            target.words.enumerated().compactMap { index, word in
                let attack = CostAttack(UInt32(index), on: target)
                // Many targets begin alike, and each beginning is attacked once.
                let isNew = word.syntax != .target || seen.insert(attack.location).inserted
                return isNew && !word.isName ? attack : nil
            }
        }
        var random = SeededGenerator(seed: seed)
        while Self.elapsed < time, self.inputCount > 0 {
            self.runRound { target in
                let count = Self.elapsed < time ? (target.words.count + 1) / 2 : 0
                return (0..<count).map { _ in CostAttack(UInt32(random.below(1 << 32)), on: target)
                }
            }
        }
    }

    mutating func runRound(_ attacks: (CostAttack.Target) -> [CostAttack]) {
        self.api.restart()
        for (index, line) in self.lines.enumerated() where !line.isLarge {
            if [nil, line.file, line.name].contains(self.selection) {
                let text = self.api.request(of: line)
                let target = CostAttack.Target(
                    text: text, words: RequestWord.all(in: text), otherHeaders: self.headers)
                let new = attacks(target).filter { !self.findings.contains($0.location) }
                self.run(new.flatMap { attack in attack.sizes.map { (attack, $0) } }, at: index)
            }
            self.api.run(line)
        }
    }

    private mutating func run(_ probes: [Probe], at index: Int) {
        let line = self.lines[index]
        var rest = probes[...]
        while !rest.isEmpty {
            var status = self.runInCopy(rest, at: index)
            let last = self.progress.pointee
            self.inputCount += last + 1 - rest.startIndex
            rest = probes[(last + 1)...]
            for count in 1...Self.confirmations where status == Self.overLimitStatus {
                status = self.runInCopy(
                    probes[last...last], at: index, confirmation: count)
            }
            guard status != 0 else { continue }
            let attack = probes[last].attack
            rest = rest.drop { $0.attack.number == attack.number }
            self.findings.insert(attack.location)
            if status != Self.overLimitStatus {
                self.report(attack, on: line, "crashed or hung: exit status \(status)")
            }
            Terminal.write(
                "  repeat: holdfast-fuzz --cost --sample \(line.name) --attack \(attack.number)\n",
                to: .output)
        }
    }

    /// Runs probes until one fails or may have changed the state, and returns the exit status.
    ///
    /// - Parameter confirmation: How often the probe has failed already.
    private func runInCopy(_ probes: ArraySlice<Probe>, at index: Int, confirmation: Int = 0)
        -> Int32
    {
        self.progress.pointee = probes.startIndex
        let status = holdfast_fuzz_fork()
        guard status < 0 else { return status }
        // A request that waits is also charged with whatever else the nodes do in that time.
        if confirmation > 0 { self.api.finishBackgroundWork() }
        let reports = confirmation == Self.confirmations
        let line = self.lines[index]
        let isRead = ["GET", "HEAD", "OPTIONS", "PROPFIND", "REPORT", "SEARCH"].contains {
            line.text.starts(with: $0.utf8)
        }
        for (position, (attack, size)) in zip(probes.indices, probes) {
            func judge(_ reply: SampleReply, _ label: String = "", storedBytes: Int = 0) {
                let violation = CostLimit.violation(
                    by: reply,
                    timeForItems: attack.timeForItems(size: size, isAccepted: reply.status < 400),
                    storedBytes: storedBytes
                )
                if self.isVerbose || reports && violation != nil {
                    self.report(attack, on: line, "\(label)\(reply.cost): \(violation ?? "passed")")
                }
                if violation != nil { holdfast_fuzz_exit(Self.overLimitStatus) }
            }
            self.progress.pointee = position
            holdfast_fuzz_kill_after(Self.hangSeconds)
            let reply = self.api.run(line, as: attack.request(size: size))
            judge(reply)
            // Further requests would be throttled too.
            if reply.status == 429 { break }
            guard !isRead, (200..<400).contains(reply.status) else { continue }
            let followers = self.lines[(index + 1)...].prefix(while: \.isFollower)
            let listing = self.listings[Int(attack.number) % self.listings.count]
            for next in followers + [listing] {
                judge(self.api.run(next), "then \(next.name): ", storedBytes: reply.requestBytes)
            }
            break
        }
        holdfast_fuzz_exit(0)
    }

    private func report(_ attack: CostAttack, on line: APISamples.Line, _ result: String) {
        let start = String(decoding: line.text.pieces(between: "|")[0].prefix(60), as: UTF8.self)
        Terminal.write("\(start): \(attack.summary)\n  \(result)\n", to: .output)
    }
}

extension SampleReply {
    fileprivate var cost: String {
        "\(self.requestBytes) bytes got \(self.status) with \(self.responseBytes) bytes, and took "
            + "\(Int(self.processorTime / .milliseconds(1))) ms and \(self.peakBytes >> 20) MiB"
    }
}

// holdfast-fuzz gives mutated inputs to the parsers that read from clients, peers and disks, and
// fails if one crashes, hangs or allocates too much. Start with `FuzzTarget`, which lists them.
// `Fuzzer` runs one target, with inputs from `Mutator`. `CostFuzzer` sends large requests to a
// simulated node, and judges what they cost.

import CFuzzing
import IORuntime
import Primitives
import RequestSamples
import Settings

@main
enum HoldfastFuzz {
    private static let usage = """
        usage: holdfast-fuzz [OPTIONS]

          --target NAME  one target, or those that begin with NAME and a dot (default: all)
          --seed S       the seed of the mutations (default 1)
          --seconds N    processor time in total (default: a fixed number of inputs)
          --input HEX    run only this input
          --samples FILE start from the hexadecimal words of FILE that a target accepts, too
          --formats DIR  only check that every message is encoded as DIR records
          --cost         instead, judge the processor time and memory of hostile requests
          --sample NAME  with --cost, only this FILE or FILE:LINE of Tests/Fuzzing/requests
          --attack N     with --cost and --sample, only this attack
          --verbose      print each target's counts, or each request's cost

        Exits with 0 on success, 1 if an input failed, and 2 for a usage error.

        """
    private static let hangSeconds: Int32 = 2

    static func main() {
        RealEnvironment.run(loopCount: 1) { environment in
            let parser = OptionParser(
                flags: ["verbose", "cost"],
                values: [
                    "target", "seed", "seconds", "input", "samples", "formats", "sample", "attack",
                ])
            do throws(OptionError) {
                let options = try parser.parse(ProgramEnvironment.arguments)
                let recordings = options.value("formats").map { directory in
                    ["stored", "wire"].map { "\(directory)/\($0)/messages.txt" as String? }
                }
                var text: [UInt8] = []
                for path in recordings ?? [options.value("samples")] {
                    guard let contents = await Self.contents(of: path, environment) else {
                        return Self.usageError("cannot read \(path ?? "")")
                    }
                    text += contents
                }
                if options.isGiven("formats") { return Self.check(RecordedMessages(text)) }
                let samples = text.split { $0 <= 32 }.compactMap {
                    Hex.decode(String(decoding: $0, as: UTF8.self))
                }
                guard let requests = try? await environment.withFiles(APISamples.init) else {
                    return Self.usageError("cannot read \(APISamples.directory)")
                }
                if options.isGiven("cost") { return Self.judgeCosts(options, requests) }
                return Self.run(options, requests, samples: samples)
            } catch {
                guard error == .helpRequested else { return Self.usageError("\(error)") }
                Terminal.write(Self.usage, to: .output)
                return 0
            }
        }
    }

    private static func contents(of path: String?, _ environment: RealEnvironment) async -> [UInt8]?
    {
        guard let path else { return [] }
        return try? await environment.withFiles { try $0.contents(of: path, limit: 16 << 20) }
    }

    private static func check(_ recorded: RecordedMessages) -> Int32 {
        let differences = recorded.differences(from: MessageCodec.all)
        guard !differences.isEmpty else { return 0 }
        Terminal.write(differences.map { $0 + "\n" }.joined(), to: .output)
        Terminal.write("error: formats differ; see CONTRIBUTING.md\n", to: .errors)
        return 1
    }

    private static func judgeCosts(_ options: ParsedOptions, _ requests: APISamples) -> Int32 {
        guard let seed = UInt64(options.value("seed") ?? "1"),
            let seconds = UInt32(options.value("seconds") ?? "0"),
            let attack = UInt32(options.value("attack") ?? "0")
        else { return Self.usageError("invalid value for --seed, --seconds or --attack") }
        var fuzzer = CostFuzzer(
            requests, only: options.value("sample"), isVerbose: options.isGiven("verbose"))
        if options.isGiven("attack") {
            fuzzer.runRound { [CostAttack(attack, on: $0)] }
        } else {
            fuzzer.run(for: .seconds(seconds), seed: seed)
        }
        guard fuzzer.inputCount > 0 else { return Self.usageError("no such sample") }
        let counts = "inputs=\(fuzzer.inputCount) findings=\(fuzzer.findings.count)"
        let hasPassed = fuzzer.findings.isEmpty
        Terminal.write("fuzz: \(hasPassed ? "passed" : "FAILED") \(counts)\n", to: .output)
        return hasPassed ? 0 : 1
    }

    private static func run(_ options: ParsedOptions, _ requests: APISamples, samples: [[UInt8]])
        -> Int32
    {
        guard let seed = UInt64(options.value("seed") ?? "1"),
            let seconds = UInt32(options.value("seconds") ?? "0"),
            let input = Hex.decode(options.value("input") ?? "")
        else { return Self.usageError("invalid value for --seed, --seconds or --input") }
        holdfast_fuzz_watch(Self.hangSeconds)
        let name = options.value("target")
        var all = name?.hasPrefix("llhttp") == true ? FramingComparison.targets : FuzzTarget.parsers
        if name == nil || name == "api" { all.append(FuzzedAPI.target(requests)) }
        let exact = all.filter { $0.name == name }
        let prefix = name.map { $0 + "." } ?? ""
        var targets = exact.isEmpty ? all.filter { $0.name.hasPrefix(prefix) } : exact
        guard !targets.isEmpty else { return Self.usageError("no such target") }

        for index in targets.indices {
            let parse = targets[index].parse
            targets[index].samples += samples.filter { parse($0).isAccepted }
        }
        var fuzzers = targets.map { Fuzzer($0, seed: seed) }
        let end = ProgramEnvironment.processorTime + .seconds(seconds)
        repeat {
            for index in fuzzers.indices {
                if options.isGiven("input") {
                    fuzzers[index].run(input)
                } else {
                    let perSample = targets[index].inputsPerSample / (seconds == 0 ? 1 : 10)
                    fuzzers[index].runMutations(perSample * targets[index].samples.count)
                }
            }
        } while ProgramEnvironment.processorTime < end

        for fuzzer in fuzzers where options.isGiven("verbose") {
            Terminal.write(fuzzer.line + "\n", to: .output)
        }
        let inputCount = fuzzers.reduce(0) { $0 + $1.inputCount }
        Terminal.write("fuzz: passed inputs=\(inputCount) targets=\(fuzzers.count)\n", to: .output)
        return 0
    }

    private static func usageError(_ reason: String) -> Int32 {
        Terminal.write("error: \(reason); see holdfast-fuzz --help\n", to: .errors)
        return 2
    }
}

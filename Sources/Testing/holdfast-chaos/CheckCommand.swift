import IORuntime
import Linearizability

/// `holdfast-chaos check FILE`: checks a recorded history of any system.
enum CheckCommand {
    private static let help = """
        usage: holdfast-chaos check FILE

        Checks whether a history of reads and writes is linearizable. FILE has one event per line,
        in the order in which they happened:

          {"process":1,"type":"invoke","f":"write","key":"a","value":7}

          type    invoke, and later ok, fail (no effect) or info (unknown outcome)
          f       read, write or cas
          value   for cas, [from,to]; for a read, on its ok line, and null if the key is absent

        Prints "linearizable" (exit status 0), "not linearizable" and the lines that prove it (1),
        or "undecided" if the search is too long (2). An invalid file is an error (2).

        """
    private static let maxFileBytes = 1 << 30

    static func run(_ words: [String], _ environment: RealEnvironment) async -> Int32 {
        let wantsHelp = words == ["--help"] || words == ["-h"]
        guard words.count == 1, !wantsHelp else {
            Terminal.write(Self.help, to: wantsHelp ? .output : .errors)
            return wantsHelp ? 0 : 2
        }
        let files = environment.files
        return await environment.blocking(.compute) {
            do {
                let lines = try files.contents(of: words[0], limit: Self.maxFileBytes)
                    .split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
                return Self.report(try HistoryFile(lines).check(), lines)
            } catch {
                let place = error is FileError ? "" : "\(words[0]): "
                Terminal.write("error: \(place)\(error)\n", to: .errors)
                return 2
            }
        }
    }

    private static func report(
        _ verdict: HistoryFile.Verdict, _ lines: [ArraySlice<UInt8>]
    ) -> Int32 {
        switch verdict {
        case .linearizable:
            Terminal.write("linearizable\n", to: .output)
            return 0
        case .notLinearizable(let numbers):
            let part = numbers.map { "\($0): \(String(decoding: lines[$0 - 1], as: UTF8.self))\n" }
            Terminal.write("not linearizable\n" + part.joined(), to: .output)
            return 1
        case .undecided(let key):
            Terminal.write("undecided\n", to: .output)
            Terminal.write("key \(key) has too many concurrent operations\n", to: .errors)
            return 2
        }
    }
}

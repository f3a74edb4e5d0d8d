import IORuntime
import Node
import Testing

/// Node 1 asks under the name `t1`. The cluster has recorded it as `n1`.
struct NameRoundTests {
    /// Each answer is `-` for silence, `copy` for one under a wrong name, or else what runs as node
    /// 1.
    @Test(arguments: [
        ("nothing nothing", NameRound.Verdict.free), ("t1 nothing", .free),
        ("nothing -", .unknown), ("nothing copy", .unknown), ("nothing n1", .unknown),
        ("n1 n1", .taken(by: "n1:1")), ("n1 -", .unknown), ("u1 u1", .unknown),
        ("n1", .unknown), ("nothing", .free), ("", .free),
        ("n1 n1 - -", .unknown), ("n1 n1 n1 -", .taken(by: "n1:1")),
        ("nothing nothing - -", .unknown), ("nothing nothing nothing -", .free),
    ])
    func `only a majority under the recorded names decides`(
        answers: String, verdict: NameRound.Verdict
    ) {
        let words = answers.split(separator: " ")
        let others = words.indices.map { SocketAddress(host: "n\($0 + 2)", port: 1) }
        let round = NameRound(
            name: SocketAddress(host: "t1", port: 1), isMeta: true, others: others,
            answers: zip(words, others).map { word, name in
                guard word != "-" else { return nil }
                return NameAnswer(
                    name: word == "copy" ? "t9:1" : name.description, recorded: "n1:1",
                    running: ["copy", "nothing"].contains(word) ? nil : "\(word):1")
            })
        #expect(round.verdict == verdict)
    }
}

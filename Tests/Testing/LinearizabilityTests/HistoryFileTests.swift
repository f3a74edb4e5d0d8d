import Linearizability
import TestSupport
import Testing

struct HistoryFileTests {
    /// Parses events of the form `process type f value`, all on one key.
    private static func file(_ events: String) throws(HistoryFile.ParseError) -> HistoryFile {
        try HistoryFile(
            events.split(separator: ";").map { event in
                let part = event.split(separator: " ")
                let text = #"{"process":\#(part[0]),"type":"\#(part[1])","f":"\#(part[2])","#
                return ArraySlice((text + #""key":"k","value":\#(part[3])}"#).utf8)
            })
    }

    private static let write = "1 invoke write 1;1 ok write 1;"

    @Test(arguments: [
        "1 invoke read null;1 ok read null",
        "1 invoke cas [null,1];1 ok cas [null,1];1 invoke cas [1,null];1 ok cas [1,null]",
        write + "2 invoke write 2;2 fail write 2;1 invoke read null;1 ok read 1",
        write + "2 invoke write 2;2 info write 2;1 invoke read null;1 ok read 1;"
            + "1 invoke read null;1 ok read 2",
        "2 invoke write \"a\";1 invoke read null;1 ok read \"a\"",
        #"1 invoke write [{"a":1,"b":2}];2 invoke read null;2 ok read [{"b":2,"a":1}]"#,
        write + #""nemesis" info start null;1 invoke read null;1 ok read 1"#,
    ])
    func `a history that some order explains is linearizable`(events: String) throws {
        try expectEqual(Self.file(events).check(), .linearizable)
    }

    @Test(arguments: [
        (write + "2 invoke write 2;2 fail write 2;1 invoke read null;1 ok read 2", [5, 6]),
        (write + "1 invoke cas [2,3];1 ok cas [2,3]", [3, 4]),
        (
            write + write + "1 invoke read null;1 ok read 1;1 invoke write 2;1 ok write 2;"
                + "1 invoke write 3;1 ok write 3;2 invoke read null;2 ok read 2;" + write,
            [7, 8, 9, 10, 11, 12]
        ),
        (write + "1 invoke read null;1 ok read null", [1, 2, 3, 4]),
        (#"1 invoke write "\u00e9";2 invoke read null;2 ok read "e\u0301""#, [2, 3]),
    ])
    func `a violation is reduced to the lines that prove it`(events: String, lines: [Int]) throws {
        try expectEqual(Self.file(events).check(), .notLinearizable(lines: lines))
    }

    @Test(arguments: [
        "1 ok write 1", "1 invoke cas 1", "1 invoke add 1", "1 invoke read null;1 invoke read null",
        "1 invoke read null;1 done read 1", "1 invoke read {",
    ])
    func `an invalid line is an error`(events: String) {
        let error = #expect(throws: HistoryFile.ParseError.self) { try Self.file(events) }
        expectEqual(error?.line, events.split(separator: ";").count)
    }

    @Test(arguments: [
        [#"{"process":1,"type":"invoke","f":"write","val":1}"#],
        [#"{"process":1,"type":"invoke","f":"read"}"#, #"{"process":1,"type":"ok","f":"read"}"#],
        ["", " \r", "\0\0"],
    ])
    func `a missing value or a line of zeros is an error`(lines: [String]) {
        let error = #expect(throws: HistoryFile.ParseError.self) {
            try HistoryFile(lines.map { ArraySlice($0.utf8) })
        }
        expectEqual(error?.line, lines.count)
    }
}

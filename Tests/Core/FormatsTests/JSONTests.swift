import Formats
import Testing

@Suite struct JSONTests {
    private static func read(_ text: String) -> JSONValue? { JSONValue(Array(text.utf8)) }
    private static func write(_ value: JSONValue) -> String {
        String(decoding: value.bytes, as: UTF8.self)
    }

    @Test(
        arguments: [
            ("null", JSONValue.null), (" true ", true), ("[]", []), ("{}", [:]),
            ("-0.5e+3", .number("-0.5e+3")), ("18446744073709551615", .integer(UInt64.max)),
            (#""a\"\\\/\b\f\n\r\té\u00e9\ud83d\ude00""#, "a\"\\/\u{8}\u{c}\n\r\téé😀"),
            (#"{"b":1,"a":[{},"x"]}"#, ["b": .integer(1), "a": [[:], "x"]]),
        ] as [(String, JSONValue)])
    func `valid documents are parsed`(text: String, value: JSONValue) {
        #expect(Self.read(text) == value)
    }

    @Test(
        arguments: [
            ("[1]", nil), ("[\n 1,\n ]", "line 3, column 2: remove the comma before this"),
            ("{\"é\": “a”}", "line 1, column 7: unexpected text"),
            (#"{"a":1,"a":2}"#, "line 1, column 11: the name before this is repeated"),
            ("{", "line 1, column 2: unexpected end"), ("1 1", "line 1, column 3: unexpected text"),
        ] as [(String, String?)])
    func `a problem has its position`(text: String, problem: String?) {
        #expect(JSONValue.problem(in: Array(text.utf8)) == problem)
    }

    @Test(arguments: [
        "", " ", "nul", "truer", "[1,]", "[1 2]", "{\"a\"}", "{\"a\":1,}", "{a:1}", "01", "1.",
        ".5",
        "+1", "-", "1e", "'a'", "\"a", "\"\u{1}\"", #""\x""#, #""\ud800""#, #""\udc00""#, "1 1",
        #"{"a":1,"a":2}"#,
    ])
    func `malformed or ambiguous documents are rejected`(text: String) {
        #expect(Self.read(text) == nil)
    }

    @Test(arguments: ["", "é", "a\"\\\n\u{1}b"])
    func `an object that is written member by member has the same bytes`(text: String) {
        var object = JSONObjectWriter(capacityBytes: 0)
        #expect(Self.write(object.value) == "{}")
        object.add("a", text: { $0 += text.utf8 })
        object.add("b", plain: { $0.append(0x31) })
        object.add("c", [.null, .text(text)])
        let expected: JSONValue = ["a": .text(text), "b": "1", "c": [.null, .text(text)]]
        #expect(Self.write([object.value, true]) == Self.write([expected, true]))
    }

    @Test(arguments: [1, 16, 17, 40])
    func `a duplicate name is detected in objects of any size`(count: Int) {
        let members = (0..<count).map { #""\#($0)":1"# }.joined(separator: ",")
        #expect(Self.read("{\(members)}")?.names?.count == count)
        for twice in 0..<count { #expect(Self.read(#"{\#(members),"\#(twice)":2}"#) == nil) }
    }

    @Test func `depth is bounded`() {
        #expect(Self.read(String(repeating: "[", count: 100_000)) == nil)
        #expect(Self.read("[[[[[[[[]]]]]]]]") != nil)
    }

    @Test func `a value is written compactly, in order and escaped`() {
        let value: JSONValue = [
            "b": [.integer(-1), .number("0.5"), .null, false], "a\"": "\u{1}\u{1f}\t/\u{7f}é\\",
        ]
        #expect(
            Self.write(value) == #"{"b":[-1,0.5,null,false],"a\"":"\u0001\u001f\t/"#
                + "\u{7f}é" + #"\\"}"#)
        #expect(value.line == value.bytes + [0x0a])
    }

    private struct Sample: Codable, Equatable {
        enum Kind: String, Codable { case first, second }
        struct Inner: Codable, Equatable { let size: UInt64; let name: String? }

        let text: String
        let kind: Kind
        let isGood: Bool
        let number: Int64?
        let missing: Int?
        let list: [Inner]
        let table: [String: String]
    }

    private static let sample = Sample(
        text: "a", kind: .second, isGood: true, number: -5, missing: nil,
        list: [.init(size: .max, name: nil), .init(size: 0, name: "b")],
        table: ["z": "1", "y": "2"])

    @Test func `a Codable value round-trips, with members sorted by name`() throws {
        let value = try JSONValue(encoding: Self.sample)
        #expect(
            Self.write(value)
                == #"{"isGood":true,"kind":"second","list":[{"size":18446744073709551615},"#
                + #"{"name":"b","size":0}],"number":-5,"table":{"y":"2","z":"1"},"text":"a"}"#)
        #expect(value.decode(as: Sample.self) == Self.sample)
    }

    private enum Message: Codable, Equatable {
        case status
        case confirm(path: String, rows: [[Int?]])
    }

    @Test func `associated values and nested arrays round-trip`() throws {
        let messages = [Message.status, .confirm(path: "a", rows: [[], [1, nil]])]
        let value = try JSONValue(encoding: messages)
        #expect(
            Self.write(value) == #"[{"status":{}},{"confirm":{"path":"a","rows":[[],[1,null]]}}]"#)
        #expect(value.decode(as: [Message].self) == messages)
    }

    @Test(arguments: [
        "{}", "[]", "7", #"{"size":-1}"#, #"{"size":1.5}"#, #"{"size":"1"}"#,
        #"{"size":1,"name":2}"#, #"{"size":18446744073709551616}"#,
    ])
    func `decoding fails if a member is missing or has the wrong type`(text: String) throws {
        #expect(try #require(Self.read(text)).decode(as: Sample.Inner.self) == nil)
    }
}

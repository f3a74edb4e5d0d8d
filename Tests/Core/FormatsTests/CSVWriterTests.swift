import Formats
import Testing

struct CSVWriterTests {
    private func record(_ text: String) -> String {
        String(decoding: CSVWriter.record([.integer(1), .text(text)]).dropLast(2), as: UTF8.self)
    }

    @Test(arguments: [",", ";", "\t", "|", " ", "\n", "\r"] as [Character])
    func `no cell is a formula, whichever separator splits it`(separator: Character) {
        for start in ["=", "+", "-", "@", " =", "\"=", "\u{ff1d}"] {
            let line = self.record("\(start)1\(separator)\(start)6*7\(separator).txt")
            for cell in line.split(whereSeparator: { $0 == separator || $0 == "," }) {
                let first = cell.first { $0 != " " && $0 != "\"" }
                #expect(!"=+-@\u{ff1d}".contains(first ?? "x"), "\(line)")
            }
        }
    }

    @Test(arguments: ["Plan - final.txt", "a-b@example.org", "1+1=2", "a, b; c"])
    func `ordinary names are unchanged`(text: String) {
        #expect(self.record(text) == "1,\"\(text)\"")
    }
}

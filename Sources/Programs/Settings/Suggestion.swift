/// Finds the command or option that a mistyped word probably stands for.
package enum Suggestion {
    /// Returns the closest candidate within one edit, or two for a word of over five characters.
    /// The first one wins a tie.
    package static func nearest(to word: String, among candidates: [String]) -> String? {
        let typed = Array(word.lowercased())
        let distances = candidates.map { ($0, Self.distance(Array($0), typed)) }
        return distances.filter { $0.1 <= (typed.count > 5 ? 2 : 1) }.min { $0.1 < $1.1 }?.0
    }

    /// Returns the end of an error message that suggests `word`, or nothing if it is `nil`.
    package static func question(_ word: String?) -> String {
        word.map { "; did you mean '\($0)'?" } ?? ""
    }

    /// Returns the optimal string alignment distance, in which swapping two neighbors is one edit.
    private static func distance(_ a: [Character], _ b: [Character]) -> Int {
        var (older, last) = ([Int](), Array(0...b.count))
        for i in a.indices {
            var row = [i + 1]
            for j in b.indices {
                var edits = min(last[j] + (a[i] == b[j] ? 0 : 1), last[j + 1] + 1, row[j] + 1)
                if i > 0, j > 0, a[i] == b[j - 1], a[i - 1] == b[j] {
                    edits = min(edits, older[j - 1] + 1)
                }
                row.append(edits)
            }
            (older, last) = (last, row)
        }
        return last[b.count]
    }
}

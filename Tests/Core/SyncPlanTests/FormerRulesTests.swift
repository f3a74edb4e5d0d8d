import SyncPlan
import TestSupport
import Testing

struct FormerRulesTests {
    private var former = FormerRules()

    private static func rules(_ text: String, below path: String = "") -> FolderRules {
        FolderRules([.init(.top, IgnoreRules(Array(text.utf8)), lead: FormerRules.prefix(path))])
    }

    private mutating func change(_ old: String, to new: String, isOwn: Bool = false) {
        let record = FormerRules.Record(
            before: Self.rules(old), after: Self.rules(new), isOwn: isOwn)
        self.former.add(record, at: [])
    }

    private mutating func move(_ from: String, to: String, under text: String) {
        self.former.move(from, to: to)
        let record = FormerRules.Record(
            before: Self.rules(text, below: from), after: Self.rules(text, below: to), mayHide: true
        )
        self.former.add(record, at: FormerRules.prefix(to))
    }

    private func held(_ paths: String...) -> [String] {
        paths.filter { self.former.ignores($0, isFolder: false) }
    }

    @Test mutating func `each of several changes of the ignore file counts`() {
        self.change("a\nkept", to: "b\nkept")
        self.change("b\nkept", to: "kept")
        #expect(self.held("a", "x/b", "c", "kept") == ["a", "x/b"])
    }

    @Test mutating func `a record follows the move of a folder above its own`() {
        self.move("config", to: "a/b", under: "config/secret")
        self.move("a", to: "c", under: "")
        #expect(self.held("c/b/secret", "c/secret") == ["c/b/secret"])
    }

    @Test mutating func `a confirmation covers only its path, and no later change`() {
        self.change("x", to: "y")
        self.former.confirm("a")
        self.change("y", to: "")
        #expect(self.held("a/x", "ab/x", "a/y") == ["ab/x", "a/y"])
    }

    @Test mutating func `a folder that moves to a confirmed path is not confirmed by that`() {
        self.change("x", to: "")
        self.former.confirm("a")
        self.move("b", to: "a/b", under: "")
        #expect(self.held("a/x", "a/b/x") == ["a/b/x"])
    }

    @Test mutating func `ordinary moves and added patterns leave no record`() {
        self.move("a", to: "b/c", under: "config/secret\n**/build\n/top")
        self.change("*.env", to: "*.o\n*.env")
        #expect(self.former.records.isEmpty)
        self.change("*.env", to: "*.env\n!a.env")
        self.former.prune { _ in Self.rules("*.env\n!a.env") }
        #expect(self.held("a.env/inner") == ["a.env/inner"])
        self.former.prune { _ in Self.rules("*.o\n*.env\nbuild/") }
        #expect(self.former.records.isEmpty)
    }

    @Test mutating func `only the user's own change ends once it holds nothing`() {
        self.change("a\nb\nc", to: "b\nc")
        self.change("b\nc", to: "c", isOwn: true)
        self.change("c", to: "", isOwn: true)
        self.former.dropOwn { ["x/c"] }
        #expect(self.held("a", "b", "c") == ["a", "c"])
    }

    @Test mutating func `a flood of changes is bounded, and releases nothing`() {
        for number in 0..<200 { self.change("\(number)", to: "\(number + 1)") }
        #expect(self.former.records.values.joined().count <= FormerRules.maxRecords)
        #expect(self.held("0", "100", "199").count == 3)
    }
}

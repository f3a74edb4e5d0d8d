import SyncPlan
import Testing

struct FormerRulesTests {
    private static func rules(_ text: String) -> SyncRules { SyncRules(patterns: Array(text.utf8)) }

    @Test func `each of several changes of the ignore file counts`() {
        var former = FormerRules()
        for text in ["a", "b"] { former.add(("", "", Self.rules(text))) }
        #expect(
            ["a", "x/b", "c"].map { former.ignores($0, isFolder: false) } == [true, true, false])
    }

    @Test func `a record follows the move of a folder above its own`() {
        var former = FormerRules()
        former.move("config", to: "a/b", under: Self.rules("config/secret"))
        former.move("a", to: "c", under: SyncRules())
        #expect(former.ignores("c/b/secret", isFolder: false))
        #expect(!former.ignores("c/secret", isFolder: false))
    }

    @Test func `a flood of moves is bounded, and releases nothing`() {
        var former = FormerRules()
        for number in 0..<200 {
            former.move("\(number)", to: "moved\(number)", under: Self.rules("199/secret"))
        }
        #expect(former.records.count == FormerRules.maxRecords + 1)
        #expect(former.ignores("moved199/secret", isFolder: false))
    }
}

import SyncPlan
import TestSupport
import Testing

struct FormerRulesTests {
    private static func rules(_ text: String) -> SyncRules { SyncRules(patterns: Array(text.utf8)) }

    @Test func `each of several changes of the ignore file counts`() {
        var former = FormerRules()
        for text in ["a", "b"] { former.add(.init(Self.rules(text))) }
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

    @Test func `a confirmation covers only its path, and no later change`() {
        var former = FormerRules()
        former.add(.init(Self.rules("x")))
        former.confirm("a")
        former.add(.init(Self.rules("y")))
        #expect(
            ["a/x", "ab/x", "a/y"].map { former.ignores($0, isFolder: false) } == [
                false, true, true,
            ])
    }

    @Test func `ordinary moves and added patterns leave no record`() {
        var former = FormerRules()
        former.move("a", to: "b/c", under: Self.rules("config/secret\n**/build\n/top"))
        #expect(former.records.isEmpty)
        former.add(.init(Self.rules("*.env")))
        former.prune(under: Self.rules("*.env\n!a.env")) { _ in true }
        #expect(former.ignores("a.env/inner", isFolder: false))
        former.prune(under: Self.rules("*.o\n*.env\nbuild/")) { _ in true }
        #expect(former.records.isEmpty)
    }

    @Test(.ci) func `a flood of moves is bounded, and releases nothing`() {
        var former = FormerRules()
        for number in 0..<200 {
            former.move("\(number)", to: "moved\(number)", under: Self.rules("[0-9]*/secret"))
        }
        #expect(former.records.count == FormerRules.maxRecords + 1)
        #expect(former.ignores("moved199/secret", isFolder: false))
    }
}

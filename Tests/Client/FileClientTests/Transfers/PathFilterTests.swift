import FileClient
import Testing

@Suite struct PathFilterTests {
    private func filter(_ words: String...) throws -> PathFilter {
        PathFilter(
            try words.map {
                try PathFilter.Rule(String($0.dropFirst()), includes: $0.first == "+")
            })
    }

    @Test(arguments: [
        // Only a pattern without an inner slash matches at any depth.
        ("a.txt", "x/a.txt", true), ("/a.txt", "x/a.txt", false), ("b/c", "b/c", true),
        ("b/c", "a/b/c", false), ("**/b/c", "a/b/c", true), ("/a/**", "a/b/c", true),
        // A pattern that matches a folder matches its contents.
        ("build", "a/build/x/y", true), ("build", "builds/x", false), ("build/", "build", false),
        ("build/", "build/x", true), ("build/", "x/build/", true),
        // What the usage errors recommend.
        (#"\{a,b}"#, "{a,b}", true), ("\\#a", "#a", true), (#"\!a"#, "!a", true),
        ("a[ ]", "a ", true), (#"\[a\\"#, #"[a\"#, true),
    ])
    func `patterns match as in git`(pattern: String, path: String, isMatch: Bool) throws {
        #expect(try self.filter("+" + pattern).wants(path) == isMatch)
    }

    @Test(arguments: [
        ("", PathFilter.PatternError.malformed), ("/", .malformed), ("[a", .malformed),
        (#"a\"#, .malformed), ("[[:word:]]", .malformed), ("a\nb", .malformed),
        ("*.{key,pem}", .braces), (#"\\{a,b}"#, .braces), ("!a", .specialStart),
        ("#*#", .specialStart), ("a ", .trailingSpace), ("/src/**.o", .starsInName),
    ])
    func `a pattern that would match less than it seems to is refused`(
        text: String, error: PathFilter.PatternError
    ) {
        #expect(throws: error) { try PathFilter.Rule(text, includes: false) }
    }

    @Test(arguments: [
        ("-x", "a/.DS_Store", true), ("-x", "secret/a.jpg", true), ("-x", "a/b.jpg", false),
        ("+.DS_Store", "a/.DS_Store", false), ("+a", "a/.DS_Store", true),
        ("+*.jpg", "secret/a.jpg", true), ("+secret", "secret/a.jpg", false),
        ("+*", "secret/.DS_Store", false), ("+*", "a/.Holdfast/trash/b", true),
    ])
    func `an include rule overrides ignoring only for the item that it names`(
        rule: String, path: String, isIgnored: Bool
    ) throws {
        var drive = RemotePath(bucket: "ada")
        drive.home = .sharedDrive
        let filter = try self.filter(rule).ignoring(for: drive, patterns: Array("secret/".utf8))
        #expect(filter.ignores(path) == isIgnored)
    }

    @Test func `a bucket ignores only the names that sync uses`() {
        let filter = PathFilter.all.ignoring(for: RemotePath(bucket: "box"))
        let paths = ["Thumbs.db", "lost+found/a", ".holdfast/a", "a/.holdfast-share"]
        #expect(paths.filter(filter.ignores) == [".holdfast/a", "a/.holdfast-share"])
    }

    @Test func `the first rule that matches decides`() throws {
        let filter = try self.filter("+keep.o", "-*.o")
        #expect(filter.wants("a/keep.o"))
        #expect(!filter.wants("a/b.o"))
    }

    @Test func `an unmatched path is selected unless there is an include rule`() throws {
        #expect(PathFilter.all.wants("a"))
        #expect(try self.filter("-b").wants("a"))
        #expect(try !self.filter("+b").wants("a"))
        #expect(try !self.filter("-c", "+b").wants("a"))
    }

    @Test func `a folder is skipped only if nothing in it can be selected`() throws {
        #expect(try self.filter("-.git").leavesOut(folder: "x/.git/"))
        #expect(try !self.filter("-.git").leavesOut(folder: "x/git/"))
        #expect(try !self.filter("-.git", "+*.c").leavesOut(folder: ".git/"))
        #expect(try !self.filter("-*.o").leavesOut(folder: "src/"))
    }
}

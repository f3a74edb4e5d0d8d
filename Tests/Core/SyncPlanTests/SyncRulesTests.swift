import SyncPlan
import Testing

struct SyncRulesTests {
    @Test func `editors' files are ignored, unless the ignore file says otherwise`() {
        let paths = ["a/.plan.txt.swp", "a/~$plan.docx", "a/plan.swp"]
        let negated = SyncRules(patterns: Array("!~$*".utf8))
        #expect(paths.map { SyncRules().ignores($0, isFolder: false) } == [true, true, false])
        #expect(paths.map { negated.ignores($0, isFolder: false) } == [true, false, false])
    }

    @Test func `the deepest matching file decides, except against the folder around a share`() {
        let (top, deep) = (
            IgnoreRules(Array("*.o\n/a/x".utf8)), IgnoreRules(Array("!k.o\n/y".utf8))
        )
        let ignored = [FolderRules.Layer.Kind.top, .outer].map { kind in
            let rules = FolderRules([.init(kind, top)]).below("a/".utf8).adding(deep)
            return ["b.o", "k.o", "x", "y", "b/x", "b/y"].filter {
                rules.ignores(Array($0.utf8), isFolder: false)
            }
        }
        #expect(ignored == [["b.o", "x", "y"], ["b.o", "k.o", "x", "y"]])
    }

    @Test(arguments: [
        ".DS_Store", "._a.jpg", "Thumbs.db", "desktop.ini", ".directory", "~WRL0001.tmp",
        "a.7z.part", "A.PDF.part", "a.m4a.part",
        "a.iso.part", "Unconfirmed 1.crdownload", ".fuse_hidden0002824000000003",
        ".nfs000000000189806400000085", ".Trash-1000", "lost+found", "$RECYCLE.BIN",
        "System Volume Information", ".git/index.lock",
    ])
    func `temporary and system files are ignored`(name: String) {
        #expect(SyncRules().ignores("a/\(name)", isFolder: true))
    }

    @Test(arguments: [
        "bracket.part", "a.part1.rar", "notes.tmp", "a.bak", "Cargo.lock", ".htaccess", "~notes",
        ".nfsmount.conf", "Trash", ".Trash-notes", "#ideas#", "a.download", ".a.swf", ".git",
        "model.v2.part", "archive.001.part",
    ])
    func `names that a user may choose are not ignored`(name: String) {
        #expect([true, false].allSatisfy { !SyncRules().ignores(name, isFolder: $0) })
    }

    @Test(arguments: [".holdfast", ".HoldFast", "a/.holdfast", ".holdfa\u{17F}t"])
    func `the state folder is never synced`(path: String) {
        #expect(SyncRules(patterns: Array("!*".utf8)).ignores(path, isFolder: true))
    }

    @Test func `the ignore file can't ignore itself`() {
        #expect(!SyncRules(patterns: Array("*".utf8)).ignores(".holdfastignore", isFolder: false))
    }

    @Test func `selective sync compares paths as a drive does`() {
        let rules = SyncRules(excludedPaths: ["/Photos/Zu\u{308}rich/"])
        let paths = ["photos/zürich", "photos", "photos/zürich 2"]
        #expect(paths.map(rules.deselects) == [true, false, false])
    }

    @Test(arguments: [
        ("a", false), ("a/file", true), ("a/b", false), ("a/b/other", true), ("A/B/C", false),
        ("a/b/c/file", false), ("a/b/c/d", true), ("e", false),
    ])
    func `an included folder is reached through excluded ones`(path: String, isLeftOut: Bool) {
        let rules = SyncRules(excludedPaths: ["a", "a/b/c/.", "a/b/c/d"])
        #expect(rules.deselects(path) == isLeftOut)
    }

    @Test(arguments: [".DS_Store", "._a.jpg", "Icon\r", "Desktop.ini", "ehthumbs.db", ".localized"])
    func `what file managers leave behind is ignored`(name: String) {
        #expect(SyncRules.isFolderMetadata(name) && SyncRules().ignores(name, isFolder: false))
    }

    @Test(arguments: ["", ".", "..", "a/b", "a/\u{301}", "a\0", String(repeating: "x", count: 256)])
    func `a name that is unsafe in a path is invalid`(name: String) {
        #expect(!SyncRules.isValid(name: name))
    }
}

import Formats
import NextcloudAPI
import Testing

@Suite struct SearchConditionTests {
    private func condition(_ xml: String) throws -> SearchCondition {
        let clause = try XMLElement.read(Array("<where xmlns=\"DAV:\">\(xml)</where>".utf8))
        return try #require(SearchCondition(clause.children[0]))
    }

    /// A photo that was taken on 3 February 2001.
    private func isFound(_ xml: String) throws -> Bool {
        try self.condition(xml).holds(isFolder: false) { name in
            switch name {
            case "displayname": .text("Höhle 1.JPG")
            case "getcontenttype": .text("image/jpeg")
            case "getlastmodified": .number(981_173_106)
            case "favorite": .number(1)
            default: nil
            }
        }
    }

    private func compare(_ comparison: String, _ property: String, _ literal: String) -> String {
        "<\(comparison)><prop><\(property)/></prop><literal>\(literal)</literal></\(comparison)>"
    }

    @Test(arguments: [
        ("%höh%", true), ("%HÖH%1%", true), ("höhle%", true), ("%.jpg", true),
        ("höhle 1.jpg", true),
        ("%", true), ("%1%höh%", false), ("höh", false), ("%png", false),
        ("höhle 1.jpg%jpg", false),
    ])
    func `a name matches by substring`(pattern: String, isFound: Bool) throws {
        #expect(try self.isFound(self.compare("like", "displayname", pattern)) == isFound)
    }

    @Test(arguments: [
        ("lt", "2001-02-03T04:05:07Z", true), ("lt", "2001-02-03T04:05:06Z", false),
        ("lte", "981173106", true), ("gt", "981173106", false),
        ("gte", "2001-02-03T05:05:06+01:00", true),
        ("lt", "4001-01-01T01:00:00+01:00", true), ("gt", "0001-01-01T00:00:00Z", true),
        ("gt", "soon", false),
    ])
    func `a photo is found by its date`(comparison: String, time: String, isFound: Bool) throws {
        #expect(try self.isFound(self.compare(comparison, "getlastmodified", time)) == isFound)
    }

    @Test func `conditions are combined`() throws {
        let (image, video) = (
            self.compare("like", "getcontenttype", "image/%"),
            self.compare("like", "getcontenttype", "video/%")
        )
        #expect(try self.isFound("<or>\(video)\(image)</or>"))
        #expect(try !self.isFound("<and>\(video)\(image)</and>"))
        #expect(try self.isFound("<not><is-collection/></not>"))
        #expect(try self.isFound(self.compare("eq", "favorite", "yes")))
        #expect(try !self.isFound(self.compare("eq", "owner", "ada")))
    }

    @Test func `the index gets a few alternatives, one of which every match passes`() throws {
        func any(_ parts: [String]) -> String { "<or>\(parts.joined())</or>" }
        let names = (0..<9).map { self.compare("like", "displayname", "%n\($0)%") }
        let types = ["image/%", "video/%"].map { self.compare("like", "getcontenttype", $0) }
        let (large, three) = (self.compare("gt", "size", "9"), any(Array(names.prefix(3))))
        let cases: [(xml: String, alternatives: [String])] = [
            (any([names[0], self.compare("eq", "displayname", "a.txt")]), ["n0", "a.txt"]),
            (any(types), ["+image+video"]),
            ("<and>\(any(types))\(three)</and>", (0..<3).map { "n\($0)+image+video" }),
            (any([names[0], types[0]]), ["n0", "+image"]),
            ("<and>\(three)\(three)</and>", ["n0", "n1", "n2"]),
            (any([names[0], large]), [""]), (any([types[0], large]), [""]),
            ("<not>\(names[0])</not>", [""]), (any(names), [""]), (any([]), []),
        ]
        for (xml, expected) in cases {
            let alternatives = try self.condition(xml).preselections.map { preselection in
                (preselection.mediaFamilies ?? []).reduce(preselection.namePart) { "\($0)+\($1)" }
            }
            #expect(alternatives == expected, "\(xml)")
        }
    }

    @Test(arguments: ["<and><near/></and>", "<eq><prop/><literal>1</literal></eq>", "<not/>"])
    func `an unknown condition is refused`(xml: String) throws {
        let element = try XMLElement.read(Array(xml.utf8))
        #expect(SearchCondition(element) == nil)
    }
}

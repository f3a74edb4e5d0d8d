import Formats
import S3API
import Testing

@Suite struct LifecycleOperationsTests {
    private static let daily = "<Expiration><Days>1</Days></Expiration>"
    private static let tag = "<Tag><Key>a</Key><Value>b</Value></Tag>"
    private static let markers = "<ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker>"

    private static func rule(_ filter: String, _ actions: String) -> String {
        "<Rule><ID>r</ID>\(filter)<Status>Enabled</Status>\(actions)</Rule>"
    }

    private static func roundTrip(_ rule: String) throws -> String {
        let rules = try LifecycleDocument.read(
            Array("<LifecycleConfiguration>\(rule)</LifecycleConfiguration>".utf8))
        return String(decoding: LifecycleDocument.text(rules).bytes, as: UTF8.self)
    }

    @Test(arguments: [
        rule("<Prefix>a</Prefix>", "<Expiration>\(markers)</Expiration>"),
        rule("<Filter><And><Prefix>a</Prefix>\(tag)</And></Filter>", daily),
        rule(
            "<Filter><ObjectSizeLessThan>9</ObjectSizeLessThan></Filter>",
            "<Expiration><Date>2030-01-01T00:00:00.000Z</Date></Expiration>"),
    ])
    func `a rule reads back as it was put`(rule: String) throws {
        #expect(try Self.roundTrip(rule).contains(rule))
    }

    @Test(arguments: [
        rule("<Filter><Suffix>a</Suffix></Filter>", daily), rule("<filter>\(tag)</filter>", daily),
        rule("<Filter>logs/</Filter>", daily), rule("<Filter/><Prefix>a</Prefix>", daily),
        rule("<Filter/><Filter>\(tag)</Filter>", daily),
        rule("<Filter><Prefix/>\(tag)</Filter>", daily),
        rule("<Filter><And><Prefix/><Prefix>a</Prefix></And></Filter>", daily),
        rule("<Filter>\(tag)</Filter>", "<Expiration>\(markers)</Expiration>"),
        rule("", "<Expiration><Days>0</Days></Expiration>"), rule("", "<Expiration/>"),
        rule("", "<Expiration><Date>0001-01-01T00:00:00Z</Date></Expiration>"),
        rule("", "<NoncurrentVersionExpiration/>"), rule("", daily + "<Transition/>"),
    ])
    func `a rule that could delete more than was meant is refused`(rule: String) {
        #expect(throws: S3Refusal.self) { try Self.roundTrip(rule) }
    }
}

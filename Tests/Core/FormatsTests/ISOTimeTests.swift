import Formats
import Testing

@Suite struct ISOTimeReadingTests {
    @Test(
        arguments: [
            ("1970-01-01T00:00:00Z", 0), ("1970-01-01T00:00:01.5Z", 1_500_000_000),
            ("2001-02-03T04:05:06.000000007Z", 981_173_106_000_000_007),
            ("2001-02-03t05:05:06+01:00", 981_173_106_000_000_000),
            ("1969-12-31T23:59:59.25z", -750_000_000),
            ("1601-01-01T00:00:00Z", -9_223_372_036_000_000_000),
            ("9999-02-03T04:05:06Z", 9_223_372_036_000_000_000),
        ] as [(String, Int64)])
    func `a time is read to the nanosecond`(text: String, nanoseconds: Int64) {
        #expect(ISOTime.nanoseconds(of: text) == nanoseconds)
        #expect(ISOTime.nanoseconds(of: ISOTime.text(nanoseconds: nanoseconds)) == nanoseconds)
    }

    @Test(arguments: [
        "", "2001-02-03", "2001-02-03 04:05:06Z", "2001-02-03T04:05:06", "2001-13-03T04:05:06Z",
        "2001-02-03T04:05:06.Z", "2001-02-03T04:05:06Zx", "2001-02-03T04:05:06+0100",
        "2001\r02\r03T04:05:06Z", "2001-02-03T04:05:06+99:99",
    ])
    func `a malformed time is rejected`(text: String) {
        #expect(ISOTime.nanoseconds(of: text) == nil)
    }
}

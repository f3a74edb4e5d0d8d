import Catalog
import DriveAccess
import Testing

@Suite struct MediaParsingTests {
    @Test func `an unset Exif date gives way to the next, and a brand is named once`() {
        let tags = """
            exif-ifd2-DateTimeOriginal: 0000:00:00 00:00:00
            exif-ifd2-DateTimeDigitized: 1970:01:01 00:00:07
            exif-ifd0-DateTime: 2020:01:01 00:00:00
            exif-ifd0-Make: NIKON CORPORATION
            exif-ifd0-Model: NIKON D70
            """
        let expected = MediaDetails(taken: MediaDate(.wallClock, 7_000), camera: "NIKON D70")
        #expect(MediaDetails.parse(tags: Array(tags.utf8)) == expected)
    }

    @Test func `a video's local time is preferred to its time in UTC`() {
        var tags =
            "  creation_time   : 1970-01-01T00:00:07.000000Z\n  Duration: 00:01:02.50, a: 1\n"
        let expected = MediaDetails(taken: MediaDate(.instant, 7_000), durationMilliseconds: 62_500)
        #expect(MediaDetails.parse(tags: Array(tags.utf8)) == expected)
        tags += "  com.apple.quicktime.creationdate: 1970-01-01T01:00:07+0100"
        #expect(
            MediaDetails.parse(tags: Array(tags.utf8)).taken == MediaDate(.wallClock, 3_607_000))
    }

    @Test func `the photo and the video of a Live Photo have the same identifier`() {
        let ids = [
            "content-identifier: E905", "  com.apple.quicktime.content.identifier: E905",
            "content-identifier: E906", "content-identifier: ",
        ].map { MediaDetails.parse(tags: Array($0.utf8)).pairID }
        #expect(ids[0] == ids[1])
        #expect(ids[0] != ids[2])
        #expect(ids[3] == 0)
    }

    @Test(arguments: [
        ("has-location: 1", true), ("  location  : +00.0000-078.4550/", true),
        ("com.apple.quicktime.location.ISO6709: +52.2097-000.8955+103.640/", true),
        ("location: +00.0000+000.0000+012.000/", false), ("width: 1", false),
    ])
    func `a position counts unless it is zero`(tags: String, expected: Bool) {
        #expect(MediaDetails.parse(tags: Array(tags.utf8)).hasLocation == expected)
    }

    @Test(arguments: ["171546-03-04T10:11:12.000000Z", "0000-00-00", "    :  :     :  :  "])
    func `a video with an impossible time has no date`(time: String) {
        #expect(MediaDetails.parse(tags: Array("creation_time: \(time)".utf8)).taken == nil)
    }

    @Test(arguments: ["0", "x", "99999999999", "9223372036854775807"])
    func `a sidecar with an impossible time has no date`(time: String) {
        let sidecar = #"{"photoTakenTime": {"timestamp": "\#(time)"}}"#
        #expect(MediaDetails.parse(sidecar: Array(sidecar.utf8)).taken == nil)
    }
}

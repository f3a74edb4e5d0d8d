import HTTPSyntax
import Primitives
import Testing

/// Sun, 06 Nov 1994 08:49:37 GMT.
private let now = Timestamp(milliseconds: 784_111_777_000)
private let inOneMinute = "Sun, 06 Nov 1994 08:50:37 GMT"

/// `Cache-Control`, `Expires`, whether the response may be stored, and its lifetime in seconds.
private let table: [(String?, String?, Bool, Int?)] = [
    (nil, nil, true, nil),
    ("public, immutable", nil, true, nil),
    ("max-age=30", inOneMinute, true, 30),
    ("Max-Age=\"30\"", nil, true, 30),
    ("max-age=30, s-maxage=90", nil, true, 90),
    ("max-age=30,max-age=20", nil, true, 20),
    ("max-age=-1", nil, true, 0),
    ("max-age", nil, true, 0),
    ("max-age=99999999999999999999999", nil, true, 1 << 31),
    ("no-cache, max-age=30", nil, true, 0),
    ("max-age=30, NO-STORE", nil, false, 0),
    ("private=\"set-cookie\", s-maxage=30", nil, false, 0),
    ("note=\"a, \\\", no-store\", max-age=30", nil, true, 30),
    (nil, inOneMinute, true, 60),
    (nil, "Sun, 06 Nov 1994 08:00:00 GMT", true, 0),
    (nil, "0", true, 0),
]

struct CacheControlTests {
    @Test(arguments: table)
    func `the headers decide whether and how long a shared cache keeps a response`(
        cacheControl: String?, expires: String?, mayStore: Bool, seconds: Int?
    ) {
        let control = CacheControl(cacheControl: cacheControl, expires: expires, now: now)
        #expect(control.mayStore == mayStore)
        #expect(control.lifetime == seconds.map { .seconds($0) })
    }

    @Test func `a request can demand validation`() {
        let requests = ["no-cache", "max-age=0", "max-age=5", "no-transform", ""]
        #expect(requests.map(CacheControl.demandsValidation) == [true, true, false, false, false])
    }
}

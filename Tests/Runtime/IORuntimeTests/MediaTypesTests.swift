import IORuntime
import Testing

@Suite struct MediaTypesTests {
    private let table = MediaTypes(
        parsing: "# a/comment txt\nimage/jpeg\t\tjpeg JPG\ntext/plain txt # log\nb/later txt\n")

    @Test(
        arguments: [
            ("a.Jpg", nil, "image/jpeg"), ("a.jpg", "text/plain", "image/jpeg"),
            ("a.txt", "Text/Plain; charset=utf-16", "Text/Plain; charset=utf-16"),
            ("a.txt", nil, "text/plain"), ("a.log", "a/b", "a/b"), (".txt", nil, nil),
        ] as [(String, String?, String?)])
    func `the extension takes precedence over the uploaded type`(
        name: String, declared: String?, expected: String?
    ) {
        #expect(self.table.type(ofFileNamed: name, declared: declared) == expected)
    }
}

import Compression
import FilesAPI
import HTTPSyntax
import IORuntime
import Primitives
import S3API

/// The sample requests for every route. `Tests/Fuzzing/README.md` describes their notation.
struct APISamples {
    struct Line {
        let file: String
        let number: Int
        /// Whether it uses what the lines before it have stored.
        var isFollower = false
        /// Whether it is too large to be a sample itself, and only follows attacks.
        var isLarge = false
        /// The expected status, or `nil` for any success.
        var status: Int?
        var captures: [(variable: String, source: String)] = []
        var text: [UInt8] = []

        var name: String { "\(self.file):\(self.number)" }
    }

    static let checkout =
        "/" + #filePath.splitBytes(separator: "/").dropLast(4).joined(separator: "/")
    static let directory = Self.checkout + "/Tests/Fuzzing/requests"
    private static let files = [
        "setup", "listings", "files", "links", "webdav", "s3", "signed-urls", "presigned",
        "accounts",
    ]

    private(set) var lines: [Line] = []

    init(_ files: any FileSystem) throws(FileError) {
        for file in Self.files {
            let text = try files.contents(of: "\(Self.directory)/\(file).txt")
            for (index, line) in text.pieces(between: "\n").enumerated() {
                if line.first == UInt8(ascii: " ") {
                    self.lines[self.lines.count - 1].text += line.dropFirst(4)
                } else if !line.isEmpty, line.first != UInt8(ascii: "#") {
                    self.lines.append(Self.parse(line, into: Line(file: file, number: index + 1)))
                }
            }
        }
    }

    private static func parse(_ text: [UInt8], into line: Line) -> Line {
        var line = line
        line.text = text
        while let end = line.text.offset(of: " ") {
            let word = String(decoding: line.text[..<end], as: UTF8.self)
            if word == "+" || word == "*" {
                (line.isFollower, line.isLarge) = (true, word == "*")
            } else if let status = Int(word) {
                line.status = status
            } else if case let names = word.splitBytes(separator: "="), names.count == 2 {
                line.captures.append((String(names[0]), String(names[1])))
            } else {
                break
            }
            line.text.removeFirst(end + 1)
        }
        return line
    }

    /// Returns the entries of the APIs' route tables that none of `requests` reaches.
    static func routes(missingIn requests: [FuzzedRequest], davMethods: [String]) -> [String] {
        var reached: Set<String> = []
        let tables = [("v1/", FilesRoute.all), ("", FilesRoute.presigned)]
        let routes = tables.flatMap { prefix, routes in
            routes.map { "\($0.method) /\(prefix)\($0.pattern.joined(separator: "/"))" }
        }
        let patterns = routes.map { $0.splitBytes(separator: "/") }
        for request in requests {
            let path = String(decoding: request.path, as: UTF8.self)
            let words = "\(request.method) \(path)".splitBytes(separator: "/")
            let index = patterns.firstIndex { pattern in
                (pattern.count == words.count || pattern.last == "{*}" && words.count > 2)
                    && zip(pattern, words).allSatisfy { $0 == $1 || $0 == "{}" || $0 == "{*}" }
            }
            if let index { reached.insert(routes[index]) }
            if path.hasBytePrefix("/dav/") { reached.insert(request.method) }
            guard !request.usesSession, let query = try? S3Query(request.query[...]),
                let call = try? S3Call(
                    Method(request.method), path: request.path[...], query: query)
            else { continue }
            reached.insert(call.route.name)
        }
        return (routes + S3Route.all.map(\.name) + davMethods).filter { !reached.contains($0) }
    }

    /// The variables that don't come from responses.
    static let constants: [String: [UInt8]] = {
        let long = String(repeating: "a", count: 1_000)
        let texts = [
            "policy": Self.policy, "lifecycle": Self.lifecycle, "long": long,
            "rdiff": "rs\u{2}6\u{2}abE\u{1}\u{8}\0",
            "names": (0..<HeadLimits().headerCount).map { "a\($0)" }.joined(separator: ","),
            "objects": (0..<1_000).map { "<Object><Key>\(long)\($0)</Key></Object>" }.joined(),
        ]
        var constants = texts.mapValues { Array($0.utf8) }
        for coding in ContentCoding.allCases {
            constants[coding.rawValue] = StreamCompressor.compress(
                Array("0123456789".utf8), as: coding, level: 3)
        }
        return constants
    }()

    static let policy = """
        {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:Get*",\
        "Resource":"arn:aws:s3:::box/p/?*.txt","Condition":{"NumericLessThan":{"s3:max-keys":9},\
        "DateLessThan":{"aws:CurrentTime":"2030-01-01"},"Null":{"s3:ExistingObjectTag/k":true},\
        "ForAllValues:StringLike":{"s3:RequestObjectTagKeys":["k*"]}}},{"Effect":"Deny",\
        "Principal":{"AWS":["arn:aws:iam:::user/ben"]},"NotAction":"s3:PutObject",\
        "NotResource":"arn:aws:s3:::box","Condition":{"IpAddress":{"aws:SourceIp":"10.0.0.0/8"}}}]}
        """

    static let lifecycle = """
        <LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/><Expiration><Days>9</Days>\
        </Expiration><NoncurrentVersionExpiration><NoncurrentDays>3</NoncurrentDays>\
        <NewerNoncurrentVersions>2</NewerNoncurrentVersions></NoncurrentVersionExpiration>\
        <AbortIncompleteMultipartUpload><DaysAfterInitiation>1</DaysAfterInitiation>\
        </AbortIncompleteMultipartUpload></Rule><Rule><ID>t</ID><Status>Enabled</Status><Filter>\
        <And><Prefix>t/</Prefix><Tag><Key>k</Key><Value>v</Value></Tag><ObjectSizeLessThan>9\
        </ObjectSizeLessThan></And></Filter><Expiration><Date>2030-01-01T00:00:00Z</Date>\
        </Expiration></Rule></LifecycleConfiguration>
        """
}

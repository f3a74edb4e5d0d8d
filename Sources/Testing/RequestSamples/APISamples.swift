// RequestSamples reads the sample requests for every route, and sends them to a simulated cluster.
// The fuzzer mutates them, and `RequestCostTests` counts what they cost. Start with `APISamples`.

import Compression
import FilesAPI
import HTTPSyntax
import IORuntime
import Primitives
import S3API

/// The sample requests for every route. `Tests/Fuzzing/README.md` describes their notation.
package struct APISamples {
    package struct Line: Sendable {
        package let file: String
        let number: Int
        /// Whether it uses what the lines before it have stored.
        package fileprivate(set) var isFollower = false
        /// Whether it is too large to be a sample itself, and only follows attacks.
        package fileprivate(set) var isLarge = false
        /// The expected status, or `nil` for any success.
        var status: Int?
        var captures: [(variable: String, source: String)] = []
        package var text: [UInt8] = []

        package var name: String { "\(self.file):\(self.number)" }

        /// Returns the request, with the values of its variables.
        package func request(with variables: [String: [UInt8]]) -> [UInt8] {
            let pieces = Array(self.text.pieces(between: "¶").joined(separator: [13, 10]))
                .pieces(between: "$")
            return pieces.dropFirst().reduce(pieces[0]) { text, piece in
                let name = piece.prefix { (UInt8(ascii: "a")...UInt8(ascii: "z")).contains($0) }
                let value = variables[String(decoding: name, as: UTF8.self)]
                return text
                    + (value.map { $0 + piece[name.endIndex...] } ?? [UInt8(ascii: "$")] + piece)
            }
        }

        /// Stores the values that the line captures.
        package func capture(from reply: SampleReply, into variables: inout [String: [UInt8]]) {
            for (variable, source) in self.captures {
                if let value = reply.value(of: source) { variables[variable] = value }
            }
        }

        /// Describes a reply that lacks the expected status or a value to capture.
        package func problem(with reply: SampleReply) -> String? {
            let isExpected =
                (self.status.map { $0 == reply.status } ?? reply.isSuccess)
                && self.captures.allSatisfy { reply.value(of: $0.source) != nil }
            return isExpected ? nil : "sample \(self.name) got \(reply.status): \(reply.bodyText)"
        }
    }

    package static let checkout =
        "/" + #filePath.splitBytes(separator: "/").dropLast(4).joined(separator: "/")
    package static let directory = Self.checkout + "/Tests/Fuzzing/requests"
    /// The names of the files, in the order in which they run.
    package static let files = [
        "setup", "listings", "files", "links", "webdav", "s3", "signed-urls", "presigned",
        "accounts",
    ]

    package private(set) var lines: [Line] = []

    package init(_ files: any FileSystem) throws(FileError) {
        for file in Self.files {
            let text = try files.contents(of: "\(Self.directory)/\(file).txt")
            self.lines += Self.lines(in: text, of: file)
        }
    }

    /// Parses the text of a file.
    package static func lines(in text: [UInt8], of file: String) -> [Line] {
        var lines: [Line] = []
        for (index, line) in text.pieces(between: "\n").enumerated() {
            if line.first == UInt8(ascii: " ") {
                lines[lines.count - 1].text += line.dropFirst(4)
            } else if !line.isEmpty, line.first != UInt8(ascii: "#") {
                lines.append(Self.parse(line, into: Line(file: file, number: index + 1)))
            }
        }
        return lines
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

    /// The routes of the files API and the presigned API, named like `GET /v1/files/{}`.
    private static let filesRoutes = [("v1/", FilesRoute.all), ("", FilesRoute.presigned)]
        .flatMap { prefix, routes in
            routes.map { route in
                let name = "\(route.method) /\(prefix)\(route.pattern.joined(separator: "/"))"
                return (name: name, words: name.splitBytes(separator: "/"), route: route)
            }
        }

    /// Returns the route of the files API or the presigned API that a request reaches.
    package static func filesRoute(of request: SampleRequest) -> (name: String, route: FilesRoute)?
    {
        let path = String(decoding: request.path, as: UTF8.self)
        let words = "\(request.method) \(path)".splitBytes(separator: "/")
        let found = Self.filesRoutes.first { _, pattern, _ in
            (pattern.count == words.count || pattern.last == "{*}" && words.count > 2)
                && zip(pattern, words).allSatisfy { $0 == $1 || $0 == "{}" || $0 == "{*}" }
        }
        return found.map { ($0.name, $0.route) }
    }

    /// Returns the routes of the files API and the presigned API that none of `requests` reaches.
    package static func filesRoutes(missingIn requests: [SampleRequest]) -> [String] {
        let reached = Set(requests.compactMap { Self.filesRoute(of: $0)?.name })
        return Self.filesRoutes.map(\.name).filter { !reached.contains($0) }
    }

    /// Returns the entries of the APIs' route tables that none of `requests` reaches.
    ///
    /// - Parameter options: The reply to `OPTIONS /dav/`, which lists the WebDAV methods.
    package static func routes(missingIn requests: [SampleRequest], options: SampleReply)
        -> [String]
    {
        var reached: Set<String> = []
        for request in requests {
            if request.path.starts(with: "/dav/".utf8) { reached.insert(request.method) }
            guard !request.usesSession, let query = try? S3Query(request.query[...]),
                let call = try? S3Call(
                    Method(request.method), path: request.path[...], query: query)
            else { continue }
            reached.insert(call.route.name)
        }
        let methods = (options.value(of: "Allow") ?? Array("Allow".utf8)).pieces(between: ", ")
        let others = S3Route.all.map(\.name) + methods.map { String(decoding: $0, as: UTF8.self) }
        return Self.filesRoutes(missingIn: requests) + others.filter { !reached.contains($0) }
    }

    /// The variables that don't come from responses.
    package static let constants: [String: [UInt8]] = {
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

    package static let policy = """
        {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:Get*",\
        "Resource":"arn:aws:s3:::box/p/?*.txt","Condition":{"NumericLessThan":{"s3:max-keys":9},\
        "DateLessThan":{"aws:CurrentTime":"2030-01-01"},"Null":{"s3:ExistingObjectTag/k":true},\
        "ForAllValues:StringLike":{"s3:RequestObjectTagKeys":["k*"]}}},{"Effect":"Deny",\
        "Principal":{"AWS":["arn:aws:iam:::user/ben"]},"NotAction":"s3:PutObject",\
        "NotResource":"arn:aws:s3:::box","Condition":{"IpAddress":{"aws:SourceIp":"10.0.0.0/8"}}}]}
        """

    package static let lifecycle = """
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

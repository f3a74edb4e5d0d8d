import Formats
import SimulatedAPI
import TestSupport
import Testing

@Suite struct DriveWalkTests {
    @Test(arguments: ["file", "folder", "over", "copy", "swap"])
    func `a tar archive has what moves behind its walk`(move: String) throws {
        try APIClient.run { ada, ben in
            let kept = try await ada.create("ada/d/a/kept", "earlier")
            try await ada.expect(201, "PUT content/ada/d/m/big?parents=true", body: .large(3 << 20))
            let file = try await ada.create("ada/d/z/sub/late", "precious")
            let (top, folder) = (try await ada.id("ada/d"), try await ada.id("ada/d/z/sub"))
            // ben's share is newer than any change, so the change feed would have no history.
            try await ada.grant("viewer", on: top, to: "ben")
            let download = try await OpenRequest(ben, "GET archive/\(top)?format=tar")
            try await ada.wait(.seconds(2))
            var wanted = ["precious"]
            switch move {
            case "file":
                try await ada.expect(200, "PATCH files/\(file)", ["path": "ada/d/a/late"])
                wanted.append("d/a/late")
            case "folder":
                try await ada.expect(200, "PATCH files/\(folder)", ["path": "ada/d/a/sub"])
                wanted.append("d/a/sub/late")
            case "over":
                try await ada.expect(
                    204, "MOVE /dav/ada/d/z/sub/late", headers: ["Destination": "/dav/ada/d/a/kept"]
                )
            case "copy":
                try await ada.expect(201, "POST files/\(file)/copy", ["path": "ada/d/a/late"])
                try await ada.expect(200, "DELETE files/\(file)")
            default:
                try await ada.expect(200, "PATCH files/\(kept)", ["path": "ada/d/a/other"])
                try await ada.expect(200, "PATCH files/\(file)", ["path": "ada/d/a/kept"])
                wanted.append("d/a/other")
            }
            let bytes = try await download.read().bytes
            expectEqual(Array(bytes.suffix(5)), Array("0\r\n\r\n".utf8))
            let end = bytes.suffix(20_000)
            expectEqual(wanted.filter { end.firstRange(of: Array($0.utf8)) == nil }, [])
        }
    }

    @Test(.ci, arguments: ["zip", "copy"])
    func `a zip archive and a copy have a file that moves while they are listed`(way: String) throws
    {
        try APIClient.run { _, ben in
            try await ben.create(["a/kept", "z/kept"] + (0..<9).map { "m\($0)/x" }, in: "ben/d")
            let file = try await ben.create("ben/d/z/late", "precious")
            let top = try await ben.id("ben/d")
            // With some head start, the move falls between the listings of `a` and `z`.
            for step in 0..<12 {
                async let response =
                    way == "zip"
                    ? ben.get("archive/ben/d")
                    : ben.expect(201, "POST files/\(top)/copy", ["path": "ben/copy\(step)"])
                try await ben.wait(.microseconds(100 << step))
                try await ben.expect(200, "PATCH files/\(file)", ["path": "ben/d/a/late"])
                var zip = try await response.body
                if way == "copy" { zip = try await ben.get("archive/ben/copy\(step)").body }
                let count = zip.ranges(of: Array("precious".utf8)).count
                expectTrue(count == 1 || (count == 2 && way == "copy"), "\(count) at \(step)")
                try await ben.expect(200, "PATCH files/\(file)", ["path": "ben/d/z/late"])
            }
        }
    }

    @Test(.ci) func `a copy succeeds with both files if two swap their names meanwhile`() throws {
        try APIClient.run { _, ben in
            try await ben.create((0..<30).map { "m\($0)/x" }, in: "ben/d")
            var ids = [try await ben.create("ben/d/a", "1"), try await ben.create("ben/d/b", "2")]
            let top = try await ben.id("ben/d")
            for step in 0..<6 {
                let copy = "ben/copy\(step)"
                async let response = ben.expect(
                    201, "POST files/\(top)/copy", ["path": .text(copy)])
                try await ben.wait(.milliseconds(1 << step))
                for (id, name) in [(ids[0], "c"), (ids[1], "a"), (ids[0], "b")] {
                    try await ben.expect(200, "PATCH files/\(id)", ["name": .text(name)])
                }
                _ = try await response
                let contents = [
                    try await ben.content("\(copy)/a"), try await ben.content("\(copy)/b"),
                ]
                expectEqual(contents.sorted(), ["1", "2"], "at \(step)")
                ids.reverse()
            }
        }
    }

    @Test(arguments: [6, 60])
    func `a zip archive of chosen files doesn't walk their folder`(count: Int) throws {
        try APIClient.run { _, ben in
            try await ben.create((0..<count).map { "\($0)/x" }, in: "ben/d")
            let ids = [try await ben.create("ben/d/z/one"), try await ben.create("ben/d/z/in/two")]
            let only = ids.map { $0.dropFirst("ben:".count) }.joined(separator: ",")
            try await ben.wait(.seconds(30))
            try await ben.get("files/\(ids[0])")
            let before = try ben.edgeQueries
            try await ben.expect(200, "HEAD archive/ben/d?only=\(only)")
            // One is for the folder.
            expectEqual(try ben.edgeQueries - before, 3)
            let zip = try await ben.get("archive/ben/d?only=\(only)").body
            let counts = ["d/z/one", "d/z/in/two", "/x"].map {
                zip.ranges(of: Array($0.utf8)).count
            }
            expectEqual(counts, [2, 2, 0])
        }
    }
}

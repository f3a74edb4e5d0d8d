import Formats
import SimulatedAPI
import TestSupport
import Testing

/// Uploads in chunks, which a MOVE of `.file` assembles.
@Suite struct ChunkedUploadTests {
    private static let assemble = "MOVE \(upload)/.file"

    @Test(arguments: [("00001", "2"), ("0000000002000000", "4000000")])
    func `chunks named by number or by offset make a file`(second: String, stray: String) throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            let (file, total) = (content(2_100_000), ["OC-Total-Length": "2100000"])
            try await dora.expect(404, "PUT \(upload)/0", "x")
            try await dora.expect(201, "MKCOL \(upload)", headers: total)
            try await dora.expect(
                201, "PUT \(upload)/0000000000000000", body: Array(file[..<2_000_000]))
            try await dora.expect(400, Self.assemble, to: "a", headers: total)
            try await dora.expect(201, "PUT \(upload)/\(second)", body: Array(file[2_000_000...]))
            // An interruption has left one chunk too many.
            try await dora.expect(201, "PUT \(upload)/\(stray)", "stray")
            try await dora.expect(204, "DELETE \(upload)/\(stray)")
            let listed = try await dora.list(upload, "d:getcontentlength")
            expectEqual(
                listed.map { Int($0.path.dropFirst(upload.count + 1)) }, [nil, 0, Int(second)])
            try await dora.with(headers: total)
                .expect(201, Self.assemble, to: "a", headers: ["X-OC-Mtime": mtime.seconds])
            try await dora.expectFile("/dav/dora/a", body: file)
            try await dora.expect(404, "PUT \(upload)/0", "x")
        }
    }

    @Test func `chunks of 256 KiB can be named by offset`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            let file = content(1_200_000)
            try await dora.create(upload + "/")
            for offset in stride(from: 0, to: file.count, by: 256 << 10) {
                try await dora.expect(
                    201, "PUT \(upload)/\(offset)", body: Array(file[offset...].prefix(256 << 10)))
            }
            try await dora.expect(201, Self.assemble, to: "a")
            try await dora.expectFile("a", body: file)
        }
    }

    @Test func `chunks with different names never share a part or swap places`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            try await dora.create(upload + "/")
            for (name, status) in [
                (2, 201), (10_000, 400), (300_000, 201), (300_001, 412), (1, 412),
            ] {
                try await dora.expect(status, "PUT \(upload)/\(name)", "x")
            }
            try await dora.expect(400, Self.assemble, to: "a", headers: ["OC-Total-Length": "2"])
        }
    }

    @Test func `assembling checks the announced length and an MD5`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            try await dora.expect(201, "MKCOL \(upload)", headers: ["OC-Total-Length": "2"])
            try await dora.expect(201, "PUT \(upload)/1", "a")
            try await dora.expect(400, Self.assemble, to: "a")
            try await dora.expect(201, "PUT \(upload)/2", "b")
            let md5 = "187ef4436122d1cc2f40dc2b92f0eba0"
            for (sum, status) in [(String(md5.reversed()), 400), (md5, 201)] {
                try await dora.expect(
                    status, Self.assemble, to: "a",
                    headers: ["OC-Checksum": "MD5:\(sum)"])
            }
        }
    }

    @Test func `chunks replace a locked file only once it is unlocked`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            try await dora.create(upload + "/", upload + "/0")
            let token = try await dora.lock("a", status: 201)
            try await dora.expect(423, Self.assemble, to: "a")
            try await dora.unlock("a", token)
            try await dora.expect(204, Self.assemble, to: "a")
            try await dora.expectFile("a", "old")
        }
    }

    @Test func `rclone names its chunks by byte range`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            let file = content(5_200_000)
            try await dora.with(agent: "rclone/v1.73.3").expect(201, "MKCOL \(upload)/")
            try await dora.expect(
                201, "PUT \(upload)/000000000000000-000000005099999",
                body: Array(file[..<5_100_000]))
            try await dora.expect(
                201, "PUT \(upload)/000000005100000-000000005199999",
                body: Array(file[5_100_000...]))
            try await dora.expect(201, Self.assemble, to: "a", headers: ["OC-Checksum": sha1(file)])
            try await dora.expectFile("a", body: file)
        }
    }

    @Test func `rclone sets the modification time only together with the right checksum`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            let checksum = sha1("old".utf8)
            try await dora.create(upload + "/", upload + "/0")
            try await dora.expect(201, Self.assemble, to: "a", headers: ["OC-Checksum": checksum])
            for declared in ["SHA1:00", checksum] {
                try await dora.patch(
                    "a",
                    "<d:lastmodified>\(mtime.seconds)</d:lastmodified>"
                        + "<oc:checksums><oc:checksum>\(declared)</oc:checksum></oc:checksums>")
                let date = try await dora.expect(200, "HEAD a").requiredHeader("last-modified")
                expectEqual(date == mtime.date, declared == checksum)
            }
        }
    }

    @Test func `assembling checks the checksum and the Overwrite header`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            let file = content(700_000)
            try await dora.create("taken", upload + "/")
            try await dora.expect(201, "PUT \(upload)/1", body: Array(file[..<600_000]))
            try await dora.expect(201, "PUT \(upload)/2", body: Array(file[600_000...]))
            try await dora.expect(400, Self.assemble, to: "a", headers: ["OC-Checksum": sha1([1])])
            for sum in ["SHA256:\(content(1).sha256)", "ADLER32:1", "SHA3-256:00"] {
                try await dora.expect(400, Self.assemble, to: "a", headers: ["OC-Checksum": sum])
            }
            try await dora.expect(412, Self.assemble, to: "taken", headers: ["Overwrite": "F"])
            try await dora.expect(201, Self.assemble, to: "a", headers: ["OC-Checksum": sha1(file)])
            expectTrue(try await dora.property("oc:checksums", of: "a").contains(sha1(file)))
        }
    }

    @Test func `a desktop client's chunks replace a file only with its ETag`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            try await dora.create("a")
            try await dora.desktop.create(upload + "/", upload + "/0")
            let client = dora.desktop.with(headers: ["OC-Total-Length": "3"])
            try await client.expect(412, Self.assemble, to: "a")
            let etag = try await dora.expect(200, "GET a").requiredHeader("etag")
            try await client.expect(204, Self.assemble, to: "a", headers: ["If": "([\(etag)])"])
        }
    }

    @Test func `chunks can become a file in another user's shared folder`() throws {
        try DAVClient.run(.nextcloud) { dora, carl in
            try await carl.create("Plans/")
            try await carl.share("Plans", with: dora)
            try await dora.waitFor("Plans (carl)/", permissions: "SGDNVCK")
            let file = content(900_000)
            try await dora.create(upload + "/")
            try await dora.expect(201, "PUT \(upload)/0", body: Array(file[..<600_000]))
            try await dora.expect(201, "PUT \(upload)/1", body: Array(file[600_000...]))
            try await dora.expect(
                201, Self.assemble, to: dora.root + "Plans (carl)/large",
                headers: ["OC-Total-Length": "900000", "X-OC-Mtime": mtime.seconds])
            try await carl.expectFile("Plans/large", body: file)
            try await dora.expect(404, "PUT \(upload)/0", "x")
        }
    }

    @Test func `an upload may announce any total length`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            try await dora.expect(
                201, "MKCOL \(upload)", headers: ["OC-Total-Length": "\(UInt64.max)"])
            try await dora.expect(204, "DELETE \(upload)")
        }
    }

    /// Clients before 2017 sent each chunk to a name of its own, which would become a file.
    @Test func `the first version of chunking is refused`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            try await dora.expect(501, "PUT a-chunking-77-2-0", "x", headers: ["OC-Chunked": "1"])
        }
    }

    @Test func `the Android app resumes an upload with larger chunks`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            let (phone, file) = (try await dora.signIn(.android), content(600_000))
            for (size, maxNumber) in [(100_000, 4), (500_000, 9)] {
                _ = try await phone.status(
                    "MKCOL \(upload)", headers: ["Destination": dora.url("a")])
                var (number, sent) = (0, 0)
                for chunk in try await phone.list(upload, MobileApp.properties) {
                    let name = chunk.path.dropFirst(upload.count + 1)
                    guard name.count <= 6, let found = Int(name) else { continue }
                    number = max(number, found)
                    sent += Int(chunk.string("d:getcontentlength")) ?? 0
                }
                expectEqual(sent, size == 100_000 ? 0 : 400_000)
                while sent < file.count, number < maxNumber {
                    number += 1
                    let chunk = Array(file[sent...].prefix(size))
                    try await phone.expect(
                        201, "PUT \(upload)/00000\(number)", body: chunk, to: "a")
                    sent += chunk.count
                }
            }
            try await phone.expect(
                201, Self.assemble, to: "a",
                headers: ["Overwrite": "T", "X-OC-Mtime": mtime.seconds])
            try await phone.expectFile("a", body: file)
        }
    }

    @Test func `the iOS app uploads chunks with the destination in every request`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            let (phone, file) = (try await dora.signIn(.iOS), content(300_000))
            let client = phone.with(headers: [
                "Destination": dora.url("a"), "OC-Total-Length": "300000",
            ])
            try await client.expect(404, "PROPFIND \(upload)", headers: ["Depth": "0"])
            try await client.expect(201, "MKCOL \(upload)")
            for number in 1...3 {
                let chunk = Array(file[((number - 1) * 100_000)...].prefix(100_000))
                try await client.expect(201, "PUT \(upload)/\(number)", body: chunk)
                try await client.expect(207, "PROPFIND \(upload)", headers: ["Depth": "0"])
            }
            let time = mtime.seconds + ".250000"
            let response = try await client.expect(
                201, Self.assemble,
                headers: ["Overwrite": "T", "X-OC-MTime": time, "X-OC-CTime": time])
            expectTrue(response.requiredHeader("oc-fileid") != "")
            expectTrue(response.requiredHeader("oc-etag") != "")
            try await phone.expectFile("a", body: file)
        }
    }
}

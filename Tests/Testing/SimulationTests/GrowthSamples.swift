import RequestSamples

/// The requests for a whole folder or a selection, which `CostRun` sends to a `GrownDrive` besides
/// its other samples.
enum GrowthSamples {
    static let name = "GrowthSamples"

    /// Returns the samples. A selection is all of `files`, which are in the folder `$dir`.
    static func script(for files: [GrownDrive.File]) -> String {
        [Self.reads(of: files), Self.folderChanges, Self.changes(of: files)].joined(separator: "\n")
    }

    /// Returns why an entry of a batch, a bulk upload or an S3 deletion has failed, if one has. The
    /// status is 200 all the same.
    static func failedEntry(in reply: SampleReply) -> String? {
        ["detail", "message", "Code"].compactMap { reply.value(of: $0) }.first
            .map { String(decoding: $0, as: UTF8.self) }
    }

    private static func reads(of files: [GrownDrive.File]) -> String {
        let numbers = files.map(\.number)
        let ends = Array(numbers.prefix(1) + numbers.suffix(1))
        let ids = files.map { #"{"id":"\#($0.id)"}"# }.joined(separator: ",")
        return """
            GET /v1/files/$dir/children?limit=1000
            GET /v1/tree/$dir?limit=1000
            GET /v1/trash?limit=1000
            GET /v1/search?q=bin
            GET /v1/archive/ada/d?format=tar
            GET /v1/archive/ada/d?format=zip
            GET /v1/archive/ada/d?only=\(ends.joined(separator: ","))
            GET /v1/archive/ada/d?only=\(numbers.joined(separator: ","))
            POST /v1/fetch||{"files":[\(ids)]}
            POST /v1/download-urls||{"files":[\(ids)]}
            PROPFIND /dav/ada/d|Depth: 0
            PROPFIND /remote.php/dav/files/ada/d|Depth: 0|User-Agent: mirall/3.1
            SEARCH /remote.php/dav/||<searchrequest xmlns="DAV:"><basicsearch><select><prop>
                <getetag/></prop></select><from><scope><href>/files/ada</href></scope></from>
                <where><like><prop><getcontenttype/></prop><literal>image/%</literal></like>
                </where></basicsearch></searchrequest>
            SEARCH /remote.php/dav/||<searchrequest xmlns="DAV:"><basicsearch><select><prop>
                <getetag/></prop></select><from><scope><href>/files/ada</href></scope></from>
                <where><or><like><prop><displayname/></prop><literal>busy%</literal></like>
                <eq><prop><displayname/></prop><literal>memo.txt</literal></eq></or>
                </where></basicsearch></searchrequest>
            PUT /v1/content/ada/d/sub/one.bin?parents=true||1
            one=name GET /v1/files/$dir/children?only_folders=true
            one=Key GET /ada?list-type=2&prefix=d/sub/&delimiter=/|@as: $key $secret
            one=Key GET /ada?list-type=2&prefix=d/|@as: $key $secret
            one=Key GET /ada?list-type=2&prefix=d/&max-keys=5|@as: $key $secret
            """
    }

    /// A job has a `file_id` only once it has succeeded.
    private static let folderChanges = """
        lock=Lock-Token LOCK /dav/ada/d||<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope>
            <locktype><write/></locktype></lockinfo>
        UNLOCK /dav/ada/d|Lock-Token: $lock
        201 COPY /dav/ada/d|Destination: /dav/ada/copy
        201 MOVE /dav/ada/copy|Destination: /dav/ada/old/copy
        copy=id GET /v1/files?path=/ada/old/copy
        PATCH /v1/files/$copy||{"path":"/ada/copy"}
        204 DELETE /dav/ada/copy
        POST /v1/trash/$copy/restore||{}
        202 job=id PATCH /v1/files/$copy|Prefer: respond-async||{"path":"/staff/copy"}
        done=file_id GET /v1/jobs/$job
        DELETE /v1/trash/$copy
        """

    private static func changes(of files: [GrownDrive.File]) -> String {
        func each(separator: String = ",", _ entry: (GrownDrive.File) -> String) -> String {
            files.map(entry).joined(separator: separator)
        }
        func batch(_ action: String, _ members: (GrownDrive.File) -> String) -> String {
            let changes = each { #"{"action":"\#(action)",\#(members($0))}"# }
            return #"POST /v1/batch||{"changes":[\#(changes)]}"#
        }
        func id(_ file: GrownDrive.File) -> String { #""id":"\#(file.id)""# }
        let items = each { #""\#($0.id)""# }
        let keys = each(separator: "") { "<Object><Key>chosen/\($0.name)</Key></Object>" }
        let parts = each(separator: "") {
            "--b¶Content-Length: 1¶X-File-Path: /chosen/bulk-\($0.name)¶X-File-Mtime: 9¶"
                + "X-File-MD5: 865c0c0b4ab0e063e5caa3387c1a8741¶¶i¶"
        }
        return """
            chosen=id POST /v1/folders||{"path":"/ada/chosen"}
            202 job=id POST /v1/jobs||{"kind":"copy","items":[\(items)],"parent_id":"$chosen"}
            done=file_id GET /v1/jobs/$job
            POST /ada?delete|@as: $key $secret||<Delete>\(keys)</Delete>
            POST /remote.php/dav/bulk|Content-Type: multipart/related; boundary=b
                |User-Agent: mirall/3.1||\(parts)--b--
            \(batch("put") { #""path":"/ada/chosen/put-\#($0.name)","size":0"# })
            \(batch("copy") { #"\#(id($0)),"path":"/ada/chosen/copy-\#($0.name)""# })
            \(batch("move") { #"\#(id($0)),"path":"/ada/chosen/\#($0.name)""# })
            \(batch("delete", id))
            \(batch("restore", id))
            restored=id GET /v1/files?path=/ada/chosen/\(files.first?.name ?? "")
            GET /v1/files/$restored/activity
            202 job=id POST /v1/jobs||{"kind":"move","items":[\(items)],"parent_id":"staff:1"}
            done=file_id GET /v1/jobs/$job
            \(batch("delete-permanently", id))
            """
    }
}

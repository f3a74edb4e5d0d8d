/// The samples of `FuzzedAPI`: one valid request per line, for each operation that parses
/// something of its own.
///
/// A line begins with the expected status, unless that is 2xx. A word `name=member` before the
/// request stores that JSON member, XML element or `Set-Cookie` of the response, and `$name`
/// inserts it. No name may begin with another.
enum APISamples {
    /// The requests that create what the others refer to.
    static let setup = Self.lines(
        #"""
        POST /v1/users||{"username":"ben","display_name":"B","email":"b@c.de","quota_bytes":9000}
        POST /v1/teams||{"name":"crew","display_name":"C","quota_bytes":9000}
        dir=id POST /v1/folders||{"path":"/ada/d","parents":true}
        file=id old=version_id PUT /v1/content/ada/d/a?modified_at=2026-01-01T00:00:00Z||0123456789
        new=version_id PUT /v1/content/ada/d/a?executable=true|If-Match: *||9876543210
        PUT /dav/ada/d/b|X-OC-Mtime: 1700000000.5|If-None-Match: *||b
        gone=id PUT /v1/content/ada/e/a?parents=true||a
        DELETE /v1/files/$gone
        DELETE /dav/ada/e
        link=id page=path POST /v1/files/$dir/links||{"role":"editor","label":"t",\#
        "lifetime_seconds":900}
        box=path POST /v1/files/$dir/links||{"role":"uploader"}
        locked=path POST /v1/files/$dir/links||{"password":"open sesame"}
        invitation=token POST /v1/users/ben/invitation
        patch=id POST /v1/uploads||{"path":"/ada/p","size":10,"mime_type":"a/b","keep_both":true,\#
        "base":{"file_id":"$file","version_id":"$new"},"modified_at":"2026-01-01T00:00:00Z"}
        MKCOL /remote.php/dav/uploads/ada/u|Destination: /remote.php/dav/files/ada/u
        PUT /remote.php/dav/uploads/ada/u/1|Destination: /remote.php/dav/files/ada/u\#
        |OC-Total-Length: 1||u
        PUT /box||<CreateBucketConfiguration><LocationConstraint>holdfast-1</LocationConstraint>\#
        </CreateBucketConfiguration>
        PUT /box?versioning||<VersioningConfiguration><Status>Enabled</Status>\#
        </VersioningConfiguration>
        PUT /box/a|x-amz-meta-mtime: 1.5|Cache-Control: max-age=5|Content-Type: text/plain\#
        |x-amz-checksum-crc32: poTHxg==|If-None-Match: *||0123456789
        PUT /box/b/c|x-amz-copy-source: box/a|x-amz-metadata-directive: REPLACE\#
        |x-amz-copy-source-if-unmodified-since: Sun, 06 Nov 2094 08:49:37 GMT
        PATCH /v1/config/object_lock||{"allow":"on"}
        parts=UploadId POST /box/m?uploads
        PUT /box/m?uploadId=$parts&partNumber=1||a
        PUT /vault|x-amz-bucket-object-lock-enabled: true|x-amz-object-ownership: ObjectWriter
        PUT /vault/a|x-amz-tagging: k=v+w&l|x-amz-acl: public-read|x-amz-object-lock-mode: \#
        GOVERNANCE|x-amz-object-lock-retain-until-date: 2026-02-01T00:00:00Z||a
        delta=id POST /v1/uploads||{"path":"/ada/r","size":10,\#
        "base":{"file_id":"$file","version_id":"$new"}}
        """#)

    static let others = [Self.files, Self.credentials, Self.webDAV, Self.s3, Self.textbook]
        .flatMap(Self.lines)

    private static let files = #"""
        PATCH /v1/me||{"display_name":"A","email":"a@b.cd"}
        PATCH /v1/users/ben||{"administrator":false,"disabled":false,"quota_bytes":8000}
        PATCH /v1/policy||{"directory":true}
        PUT /v1/branding||{"name":"F","color":"#9c3d1c","logo":"iVBORw0KGgo="}
        GET /v1/config
        PATCH /v1/config/mail||{"port":"25"}
        POST /v1/config/network/test||{"input":"http://[::1]:80/a?b"}
        GET /ui/brand/9c3d1c.css
        GET /v1/directory?q=b
        PATCH /v1/teams/crew||{"display_name":"D"}
        PUT /v1/teams/crew/members/ben||{"role":"editor"}
        POST /v1/teams/crew/drives||{"name":"plans","quota_bytes":100}
        GET /v1/drives/ada/backlog
        PATCH /v1/drives/ben||{"quota_bytes":7000}
        POST /v1/sessions||{"username":"ada","password":"correct horse","label":"l",\#
        "scope":{"role":"viewer","folder":"$dir"}}
        GET /v1/files?path=/ada/d&children=5&fields=id,name
        children=next_cursor GET /v1/files/$dir/children?limit=1
        GET /v1/files/$dir/children?limit=1&cursor=$children
        tree=next_cursor GET /v1/tree/$dir?limit=1
        GET /v1/tree/$dir?limit=1&cursor=$tree&snapshot=0
        since=cursor GET /v1/changes?folder=$dir&limit=1
        GET /v1/changes?folder=$dir&since=$since&wait=0&limit=5&ancestors=true&snapshot=0
        trash=next_cursor GET /v1/trash?drive=ada&limit=1
        GET /v1/trash?drive=ada&cursor=$trash
        audit=next_cursor GET /v1/audit?drive=ada&limit=1
        GET /v1/audit?drive=ada&cursor=$audit
        GET /v1/search?q=a&folder=$dir&limit=1&after=2020-01-01T00:00:00Z
        now=updated_at GET /v1/files/$file
        GET /v1/files/$dir/rewind?to=$now&limit=1
        GET /v1/files/$file/sums?version_id=$new&offset=0&piece_size=4096&length=4194304
        GET /v1/content/ada/d/a?version_id=$old&download=true|Range: bytes=1-2,-3
        GET /v1/archive/ada/d?format=zip|Range: bytes=10-200
        PUT /v1/content/ada/z|Content-Encoding: zstd||$zstd
        404 GET /v1/files/$file/thumbnail?size=medium&version_id=$new
        404 GET /v1/files/$file/pages/1?version_id=$new
        POST /v1/files/$dir/fences/18446744073709551615
        POST /v1/fetch||{"files":[{"id":"$file","version_id":"$new","ranges":[[1,2]]}]}
        GET /v1/rules
        GET /v1/me/links?limit=1
        GET /v1/links?user=ada&limit=1
        404 DELETE /v1/me/links/ada/000102030405060708090a0b
        404 DELETE /v1/links/ada/000102030405060708090a0b
        POST /v1/user-imports||{"csv":"username;quota_gb\r\neve;0,5","dry_run":true}
        POST /v1/download-urls||{"expires_in":60,"network":"10.0.0.0/8","files":[{"id":"$file"}]}
        POST /v1/files/$file/copy||{"parent_id":"$dir","name":"c","replace":true}
        PATCH /v1/files/$file||{"path":"/ada/d/a","parents":true}
        POST /v1/batch||{"changes":[{"action":"create-folder","parent_id":"$dir","name":"f"},\#
        {"action":"move","id":"$file","parent_id":"$dir","name":"a",\#
        "if_at":{"parent_id":"$dir","name":"a"}},\#
        {"action":"put","parent_id":"$dir","name":"g","size":0,\#
        "modified_at":"2026-01-01T00:00:00Z"}]}
        POST /v1/batch|Content-Type: application/octet-stream\#
        ||{"changes":[{"action":"put","parent_id":"$dir","name":"j","size":1}]}\#r\#nj
        POST /v1/files/$dir/grants||{"username":"ben","role":"viewer",\#
        "expires_at":"2030-01-01T00:00:00Z"}
        GET $page/a|Range: bytes=0-1
        PATCH /v1/files/$dir/links/$link||{"label":"l","lifetime_seconds":800,"max_downloads":900}
        POST /v1/me/notifications/read||{"ids":[]}
        PUT /v1/uploads/$patch/chunks/1||0123456789
        PUT /v1/uploads/$delta/chunks/1|Content-Type: application/x-rdiff-delta\#
        ||rs\#u{2}6\#u{2}abE\#u{1}\#u{8}\#0
        POST /v1/uploads/$patch/complete||{"path":"/ada/q"}
        PUT $box?upload|Upload-Key: 0123456789abcdef0123456789abcdef||{"name":"n","size":5}
        """#

    private static let credentials = #"""
        GET /v1/me|Cookie: a=b; holdfast-session=$session
        PROPFIND /dav/ada|Depth: 0|Authorization: Basic $basic
        303 cookie=Set-Cookie POST $locked||password=open+sesam%65
        GET $locked?after=YQ|Accept: text/html|Cookie: a=b; $cookie
        GET $locked/b?download|Authorization: Basic Om9wZW4gc2VzYW1l|User-Agent: curl/8
        POST /v1/invitations||{"username":"ben","token":"$invitation","password":"open sesame 1"}
        GET /v1/sso
        400 POST /v1/sso/sign-ins||{"route":"files","username":"ben","invitation":"$invitation"}
        400 POST /v1/me/sso||{"route":"account"}
        400 GET /v1/sso/callback?state=a&code=b|Cookie: holdfast-sso-a=BiAAAAA; b=c
        400 POST /v1/sso/logout||logout_token=eyJhbGciOiJSUzI1NiJ9.e30.AA
        DELETE /v1/users/ben/sso
        POST /v1/me/reauthenticate||{"password":"correct horse","code":"123456"}
        400 PUT /v1/me/two-factor||{"secret":"MFRGGZDFMZTWQ2LKMFRGGZDFMZTWQ2LK","code":"123456"}
        401 PUT /v1/me/password||{"current_password":"wrong","password":"open sesame 2"}
        """#

    private static let webDAV = #"""
        PROPPATCH /dav/ada/d/b||<propertyupdate xmlns="DAV:"><set><prop><x xmlns="y">z</x>\#
        <lastmodified>1700000000</lastmodified></prop></set><remove><prop><w/></prop></remove>\#
        </propertyupdate>
        PROPFIND /dav/ada/d|Depth: 1||<propfind xmlns="DAV:"><prop><getetag/><x xmlns="y"/></prop>\#
        </propfind>
        COPY /dav/ada/d/b|Destination: /dav/ada/h|Overwrite: T|Depth: 0|If: (Not <DAV:no-lock>)
        LOCK /dav/ada/h|Timeout: Second-60||<lockinfo xmlns="DAV:"><lockscope><shared/>\#
        </lockscope><locktype><write/></locktype><owner>o</owner></lockinfo>
        SEARCH /remote.php/dav||<searchrequest xmlns="DAV:"><basicsearch><select><prop><getetag/>\#
        </prop></select><from><scope><href>/files/ada</href></scope></from><where><gt><prop>\#
        <getlastmodified/></prop><literal>1</literal></gt></where><limit><nresults>2</nresults>\#
        </limit></basicsearch></searchrequest>
        REPORT /remote.php/dav/files/ada||<filter-files><filter-rules><favorite>1</favorite>\#
        </filter-rules></filter-files>
        MOVE /remote.php/dav/uploads/ada/u/.file|Destination: /remote.php/dav/files/ada/u\#
        |OC-Total-Length: 1|OC-Checksum: MD5:7b774effe4a349c6dd82ad4f4f21d34c
        POST /remote.php/dav/bulk|Content-Type: multipart/related; boundary=b\#
        |User-Agent: mirall/3.1||--b\#r\#nContent-Length: 1\#r\#n\#
        X-File-Path: /i\#r\#nX-File-Mtime: 9\#r\#n\#r\#ni\#r\#n--b--
        POST /ocs/v2.php/apps/files_sharing/api/v1/shares?format=json|OCS-APIRequest: true\#
        ||{"path":"/d/b","shareType":3,"permissions":1,"expireDate":"2026-02-01"}
        GET /ocs/v2.php/apps/files_sharing/api/v1/shares?path=%2Fd%2Fb|OCS-APIRequest: true
        PROPFIND /remote.php/dav/trashbin/ada/trash|Depth: 1
        404 GET /index.php/core/preview.png?file=%2Fd%2Fb&x=32&y=32
        POST /index.php/login/v2|User-Agent: mirall/3.1 (Linux)
        GET /index.php/login/v2/flow/0-0.1767225600.a.b
        """#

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

    private static let s3 = #"""
        token=NextContinuationToken GET /box?list-type=2&max-keys=1&encoding-type=url
        GET /box?list-type=2&continuation-token=$token&delimiter=/&prefix=b&start-after=a
        GET /box?versions&key-marker=a&version-id-marker=null&max-keys=5
        GET /box?uploads&key-marker=a&upload-id-marker=$parts&max-uploads=5
        GET /box/m?uploadId=$parts&part-number-marker=0&max-parts=5
        GET /box/a?partNumber=1&response-content-type=a/b|x-amz-checksum-mode: ENABLED
        GET /box/a?attributes|x-amz-object-attributes: ETag,ObjectParts|x-amz-max-parts: 5
        PUT /box/m?uploadId=$parts&partNumber=2|x-amz-copy-source: box/a\#
        |x-amz-copy-source-range: bytes=1-2
        POST /box/m?uploadId=$parts||<CompleteMultipartUpload><Part><PartNumber>1</PartNumber>\#
        <ETag>"0cc175b9c0f1b6a831c399e269772661"</ETag></Part></CompleteMultipartUpload>
        POST /box?delete||<Delete><Quiet>true</Quiet><Object><Key>z</Key>\#
        <VersionId>null</VersionId></Object></Delete>
        PUT /box?tagging||<Tagging><TagSet><Tag><Key>k</Key><Value>v</Value></Tag></TagSet>\#
        </Tagging>
        PUT /box?acl|x-amz-acl: private
        PUT /box?publicAccessBlock||<PublicAccessBlockConfiguration><BlockPublicAcls>true\#
        </BlockPublicAcls></PublicAccessBlockConfiguration>
        PUT /box?policy||\#(Self.policy)
        GET /box?policyStatus
        PUT /box?lifecycle||\#(Self.lifecycle)
        PUT /box?ownershipControls||<OwnershipControls><Rule><ObjectOwnership>ObjectWriter\#
        </ObjectOwnership></Rule></OwnershipControls>
        PUT /box/t/a|x-amz-copy-source: vault/a|x-amz-tagging-directive: COPY
        PUT /box/a?tagging||<Tagging><TagSet><Tag><Key>k</Key><Value/></Tag></TagSet></Tagging>
        PUT /vault?object-lock||<ObjectLockConfiguration><ObjectLockEnabled>Enabled\#
        </ObjectLockEnabled><Rule><DefaultRetention><Mode>COMPLIANCE</Mode><Days>1</Days>\#
        </DefaultRetention></Rule></ObjectLockConfiguration>
        PUT /vault/a?retention|x-amz-bypass-governance-retention: true||<Retention><Mode>\#
        GOVERNANCE</Mode><RetainUntilDate>2026-01-20T00:00:00Z</RetainUntilDate></Retention>
        PUT /vault/a?legal-hold||<LegalHold><Status>ON</Status></LegalHold>
        GET /vault/a
        400 PUT /box?notification||<NotificationConfiguration><QueueConfiguration><Filter><S3Key>\#
        <FilterRule><Name>prefix</Name><Value>a</Value></FilterRule></S3Key></Filter><Event>\#
        s3:ObjectCreated:*</Event><Queue>arn:aws:sqs:::hook</Queue></QueueConfiguration>\#
        </NotificationConfiguration>
        POST /f/box/a?expires-in=60&starts-in=1&methods=PUT&network=10.0.0.0/8&body-limit=9
        POST /f/box/?revoke=all
        """#

    private static let textbook = #"""
        POST /files|Content-Type: multipart/form-data; boundary=b||--b\#r\#nContent-Disposition: \#
        form-data; name="file"; filename="t"\#r\#n\#r\#nt\#r\#n--b--
        POST /files/upload||{"metadata":{"name":"v","size":5,"type":"a/b"}}
        POST /files/presigned-url||{"name":"w","size":1,"chunks":[{"size":1,\#
        "id":"ca978112ca1bbdcafac231b39a23dc4da786eff8147c4e72b9807785afee48bb"}]}
        POST /files/share||{"file_id":"$file","users":["ben"],"permissions":"write"}
        POST /api/get-presigned-url||{"fileName":"x","uploadId":"1","partNumber":1}
        """#

    private static func lines(_ text: String) -> [String] {
        // As a `Character`, CRLF is not a newline.
        text.split(separator: "\n").map { String($0) }
    }
}

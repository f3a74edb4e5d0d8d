/// The requests that `CostRun` sends besides the fuzzer's samples, in the same notation.
///
/// Most are for routes that the fuzzer's node refuses, since it has no second user, mail server or
/// image. Others make a request range over all of the caller's drives and shares.
enum CostSamples {
    /// A secret for two-factor authentication.
    static let secret = "MFRGGZDFMZTWQ2LKMFRGGZDFMZTWQ2LK"

    /// What the caller has in both clusters.
    static let caller = """
        POST /v1/teams||{"name":"staff"}
        PUT /v1/teams/staff/members/ada||{"role":"editor"}
        accepted=id POST /v1/folders|Authorization: Bearer $cleo||{"path":"/cleo/joint"}
        PUT /v1/content/cleo/joint/a|Authorization: Bearer $cleo||a
        POST /v1/files/$accepted/grants|Authorization: Bearer $cleo||{"username":"ada","role":"editor"}
        POST /v1/teams||{"name":"watchers"}
        watched=id PUT /v1/content/ada/watched||w
        POST /v1/files/$watched/grants||{"username":"watchers","role":"viewer"}
        POST /v1/folders||{"path":"/ada/media"}
        """

    /// What each bystander has. Their names and files match the samples' searches.
    static let bystander = """
        PATCH /v1/users/$user||{"may_create_buckets":true}
        POST /v1/teams||{"name":"$user-team"}
        theirs=id PUT /v1/content/$user/a|Authorization: Bearer $own||0123456789
        POST /v1/files/$theirs/grants|Authorization: Bearer $own||{"username":"ada","role":"viewer"}
        POST /v1/files/$theirs/grants|Authorization: Bearer $own||{"username":"staff","role":"viewer"}
        POST /v1/files/$theirs/links|Authorization: Bearer $own||{}
        POST /v1/access-keys|Authorization: Bearer $own||{}
        POST /v1/buckets|Authorization: Bearer $own||{"name":"$user-bucket"}
        PUT /$user-bucket?policy|Authorization: Bearer $own||{"Statement":[{"Effect":"Allow",
            "Principal":{"AWS":["arn:aws:iam:::user/cleo"]},"Action":"s3:GetObject",
            "Resource":"arn:aws:s3:::$user-bucket/*"}]}
        POST /v1/webhooks|Authorization: Bearer $own||{"folder_id":"$user:1","url":"https://a.example"}
        """

    static let files = """
        GET /v1/drives
        GET /v1/notifications?wait=0
        GET /v1/files?path=/ada&children=5
        GET /v1/trash
        GET /v1/uploads
        GET /v1/links
        GET /v1/search?q=a&content=true
        GET /v1/content/$accepted/a
        PUT /v1/content/$accepted/b||b
        moved=id PUT /v1/content/staff/a||a
        PATCH /v1/files/$moved||{"path":"/ada/moved"}
        GET /v1/files/$image/thumbnail
        HEAD /v1/files/$image/thumbnail
        GET /v1/files/$pdf/pages/1
        LOCK /dav/ada/moved||<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope>
            <locktype><write/></locktype></lockinfo>
        held=id item=file_id GET /v1/files/ada:1/locks
        DELETE /v1/files/$item/locks/$held
        offer=id POST /v1/folders|Authorization: Bearer $cleo||{"path":"/cleo/offer"}
        POST /v1/files/$offer/grants|Authorization: Bearer $cleo||{"username":"ada","role":"viewer"}
        PATCH /v1/shares/with-me/$offer||{"state":"accepted"}
        PATCH /v1/shares/with-me/$offer||{"state":"declined"}
        link=id page=path POST /v1/files/$image/links||{"lifetime_seconds":900}
        GET $page?thumbnail&size=small|@as: nobody
        POST /v1/files/$image/links/$link/mail||{"to":["guest@example.net"]}
        DELETE /v1/me/links/ada/$link
        link=id page=path POST /v1/files/$pdf/links||{"lifetime_seconds":900}
        GET $page?thumbnail&page=1|@as: nobody
        DELETE /v1/links/ada/$link
        page=path POST /v1/files/$dir/links||{"role":"uploader","lifetime_seconds":900}
        GET $page|@as: nobody|Accept: text/html
        announced=file_id part=url POST /files/presigned-url||{"name":"announced","size":1,"chunks":[
            {"size":1,"id":"2d711642b726b04401627ca9fbac32f5c8530fb1903cc4db02258717921a4881"}]}
        PUT $part|@as: nobody||x
        PATCH /files/$announced/chunks||{"chunks":[{"status":"uploaded",
            "id":"2d711642b726b04401627ca9fbac32f5c8530fb1903cc4db02258717921a4881"}]}
        404 GET /files/0000000000000000000000000000000000000000000000000000000000000000
        GET /|@as: $key $secret
        PUT /bench
        PUT /bench/a||a
        GET /bench/a?$cloudfront&Key-Pair-Id=K-root|@as: nobody
        aborted=UploadId POST /bench/m?uploads
        DELETE /bench/m?uploadId=$aborted
        DELETE /bench/a
        DELETE /bench
        PUT /v1/buckets/own/access||{"public":false}
        PUT /own?policy|@as: $key $secret||{"Statement":[{"Effect":"Allow","Action":"s3:GetObject",
            "Principal":{"AWS":["arn:aws:iam:::user/root"]},"Resource":"arn:aws:s3:::own/*"}]}
        PROPFIND /dav/|Depth: 1
        PROPFIND /dav/ada|Depth: 1
        """

    static let scanning = """
        GET /v1/scanning/findings
        POST /v1/scanning/findings/$finding/release
        POST /v1/scanning/rescan
        """

    static let nextcloud = """
        PROPFIND /remote.php/dav/files/ada|Depth: 0|User-Agent: mirall/3.1
        PROPFIND /remote.php/dav/files/ada|Depth: 1|User-Agent: mirall/3.1
        number=fileid PROPFIND /remote.php/dav/files/ada/media/image|Depth: 0||<propfind xmlns="DAV:">
            <prop><fileid xmlns="http://owncloud.org/ns"/></prop></propfind>
        GET /index.php/core/preview?fileId=$number
        GET /index.php/core/preview.png?file=%2Fmedia%2Fimage
        GET /index.php/apps/files_trashbin/preview?fileId=$number
        GET /index.php/apps/files/api/v1/thumbnail/32/32/media/image
        GET /index.php/apps/theming/img/core/filetypes/text.svg
        GET /index.php/avatar/cleo/32
        GET /remote.php/dav/avatars/cleo/32.png
        POST /ocs/v2.php/apps/dav/api/v1/direct|OCS-APIRequest: true||fileId=$number
        GET /ocs/v2.php/apps/activity/api/v2/activity/filter?object_type=files&object_id=$number
        PUT /remote.php/webdav/twice|X-OC-Mtime: 1700000000||1
        PUT /remote.php/webdav/twice||2
        number=fileid PROPFIND /remote.php/dav/files/ada/twice|Depth: 0||<propfind xmlns="DAV:">
            <prop><fileid xmlns="http://owncloud.org/ns"/></prop></propfind>
        DELETE /remote.php/webdav/twice
        MOVE /remote.php/dav/trashbin/ada/trash/twice.d$number
            |Destination: /remote.php/dav/trashbin/ada/restore/twice
        DELETE /remote.php/webdav/twice
        DELETE /remote.php/dav/trashbin/ada/trash/twice.d$number
        DELETE /remote.php/dav/trashbin/ada/trash
        MKCOL /remote.php/dav/uploads/ada/w|Destination: /remote.php/dav/files/ada/chunked
        PUT /remote.php/dav/uploads/ada/w/1|Destination: /remote.php/dav/files/ada/chunked||w
        DELETE /remote.php/dav/uploads/ada/w/1
        GET /ocs/v2.php/config
        GET /ocs/v2.php/cloud/users/cleo
        GET /ocs/v2.php/hovercard/v1/cleo
        GET /ocs/v2.php/core/navigation/apps
        GET /ocs/v2.php/apps/dashboard/api/v1/widgets
        GET /ocs/v2.php/apps/files/api/v1/directEditing
        GET /ocs/v2.php/apps/user_status/api/v1/predefined_statuses
        GET /ocs/v2.php/apps/files_sharing/api/v1/shares
        GET /ocs/v2.php/apps/files_sharing/api/v1/shares?shared_with_me=true
        offer=id POST /v1/folders|Authorization: Bearer $cleo||{"path":"/cleo/pending"}
        POST /v1/files/$offer/grants|Authorization: Bearer $cleo||{"username":"ada","role":"viewer"}
        POST /ocs/v2.php/apps/files_sharing/api/v1/shares/pending/$pending/decline|OCS-APIRequest: true
        POST /ocs/v2.php/apps/files_sharing/api/v1/shares/pending/$pending|OCS-APIRequest: true
        DELETE /ocs/v2.php/apps/files_sharing/api/v1/shares/pending/$pending|OCS-APIRequest: true
        DELETE /ocs/v2.php/apps/notifications/api/v2/notifications/1|OCS-APIRequest: true
        DELETE /ocs/v2.php/apps/notifications/api/v2/notifications|OCS-APIRequest: true
        DELETE /ocs/v2.php/apps/notifications/api/v2/push|OCS-APIRequest: true
        """

    static let accounts = """
        GET /v1/teams
        GET /v1/directory?q=bystander
        PATCH /v1/cluster/setup||{"saved_master_key":"000102030405060708090a0b0c0d0e0f"}
        hook=id POST /v1/webhooks||{"folder_id":"$dir","url":"https://10.0.1.1/a"}
        DELETE /v1/cluster/webhooks/$hook
        extra=id POST /v1/me/file-sessions||{}
        DELETE /v1/sessions/$extra
        POST /v1/user-imports||{"csv":"username,email\\neve,eve@example.org"}
        PATCH /v1/users/eve||{"disabled":true}
        DELETE /v1/users/eve?new_owner=nobody
        POST /v1/me/reauthenticate|Authorization: Bearer $cleo||{"password":"correct horse"}
        PUT /v1/me/two-factor|Authorization: Bearer $cleo||{"secret":"\(Self.secret)","code":"$code"}
        DELETE /v1/users/cleo/two-factor
        cleo=token POST /v1/sessions||{"username":"cleo","password":"correct horse"}
        PATCH /v1/me|Authorization: Bearer $cleo||{"email":"cleo@example.org"}
        POST /v1/me/email-confirmation|Authorization: Bearer $cleo
        PUT /v1/me/email-confirmation|Authorization: Bearer $cleo||{"token":"$confirmation"}
        PUT /v1/me/password|Authorization: Bearer $cleo||{"current_password":"correct horse",
            "password":"open sesame 4"}
        POST /v1/password-reset|@as: nobody||{"username":"cleo@example.org"}
        PUT /v1/password-reset|@as: nobody||{"username":"cleo","token":"$reset",
            "password":"open sesame 5"}
        """
}

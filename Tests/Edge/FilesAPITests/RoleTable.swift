/// The status that each operation of the files API returns to each kind of client.
enum RoleTable {
    /// The columns of the table.
    enum Actor: Int, CaseIterable {
        case anonymous, owner, stranger, administrator
        /// Users with a grant on the owner's drive.
        case viewer, editor, uploader
        /// A viewer and a manager of a team. Their requests are for the team's drive.
        case member, leader
        /// Sessions of the owner that may only read, or only use one folder.
        case reader, confined
    }

    /// A request and its statuses. `RoleFixture` replaces the `<placeholders>` that it knows, and
    /// takes the others literally.
    struct Row {
        let line: String
        let body: String
        let statuses: [Int]

        /// - Parameter allowed: The status for those who may send the request, if it isn't 200.
        init(_ line: String, _ body: String = "", _ statuses: [Int], _ allowed: Int = 200) {
            self.line = line
            self.body = body
            self.statuses = statuses.map { $0 == 200 ? allowed : $0 }
        }

        init(_ line: String, _ statuses: [Int], _ allowed: Int = 200) {
            self.init(line, "", statuses, allowed)
        }

        /// The operation, as `get /v1/files/{}`.
        var operation: String {
            let path = self.line.prefix { $0 != "?" }.replacing(/<[^>]+>/, with: "{}")
            return path.lowercased().replacing(" ", with: " /v1/")
        }
    }

    static let everyone = [200, 200, 200, 200, 200, 200, 200, 200, 200, 200, 200]
    static let signedIn = [401, 200, 200, 200, 200, 200, 200, 200, 200, 200, 200]
    static let unscoped = [401, 200, 200, 200, 200, 200, 200, 200, 200, 403, 403]
    static let admins = [401, 403, 403, 200, 403, 403, 403, 403, 403, 403, 403]
    static let members = [401, 404, 404, 200, 404, 404, 404, 200, 200, 403, 403]
    static let leaders = [401, 403, 403, 200, 403, 403, 403, 403, 200, 403, 403]
    static let viewers = [401, 200, 404, 404, 200, 200, 404, 200, 200, 200, 404]
    static let unscopedViewers = [401, 200, 404, 404, 200, 200, 404, 200, 200, 403, 403]
    static let uploaders = [401, 200, 404, 404, 403, 200, 200, 403, 200, 403, 404]
    static let editors = [401, 200, 404, 404, 403, 200, 404, 403, 200, 403, 404]
    static let unscopedEditors = [401, 200, 404, 404, 403, 200, 404, 403, 200, 403, 403]
    static let managers = [401, 200, 404, 404, 403, 403, 404, 403, 200, 403, 404]
    static let unscopedManagers = [401, 200, 404, 404, 403, 403, 404, 403, 200, 403, 403]
    static let grantees = [401, 404, 404, 404, 200, 200, 200, 404, 404, 403, 403]
    /// Only the user who created an upload, a job or an access key sees it.
    static let creators = [401, 200, 404, 404, 404, 404, 404, 404, 200, 403, 404]
    static let unscopedCreators = [401, 200, 404, 404, 404, 404, 404, 404, 200, 403, 403]

    static let groups = [
        "accounts": accounts, "files": files, "transfers": transfers, "sharing": sharing,
    ]

    /// Requests that would check a password leave it out, because hashing is slow.
    private static let accounts = [
        Row("POST sessions", #"{"username": "guest"}"#, everyone, 400),
        Row("GET sessions", unscoped),
        Row("DELETE sessions/<0123>", unscoped, 404),
        Row("POST me/file-sessions", "{}", unscoped, 201),
        Row("GET openapi.yaml", everyone),
        Row("GET sso", everyone),
        // No provider is set.
        Row("POST sso/sign-ins", "{}", everyone, 400),
        Row("GET sso/callback", everyone, 400),
        Row("POST sso/logout", everyone, 400),
        Row("POST me/sso", "{}", unscoped, 400),
        Row("DELETE users/<guest>/sso", admins, 204),
        Row("GET me", signedIn),
        Row("PATCH me", #"{"display_name": "Name"}"#, unscoped),
        Row("PUT me/password", #"{"password": "long enough"}"#, unscoped, 400),
        Row("GET me/mail", unscoped),
        Row("PATCH me/mail", "{}", unscoped),
        Row("POST me/email-confirmation", unscoped, 409),
        Row("PUT me/email-confirmation", #"{"token": "x"}"#, unscoped, 410),
        Row("POST password-reset", #"{"username": "guest"}"#, everyone, 409),
        Row("PUT password-reset", #"{"username": "guest"}"#, everyone, 400),
        Row("GET me/two-factor", unscoped),
        Row("POST me/two-factor", unscoped, 201),
        Row("PUT me/two-factor", #"{"code": "000000", "secret": "<secret>"}"#, unscoped, 400),
        Row("DELETE me/two-factor", unscoped, 204),
        Row("POST me/reauthenticate", #"{"code": "0"}"#, unscoped, 400),
        Row("GET users", admins),
        Row("POST users", #"{"username": "<new>"}"#, admins, 201),
        Row("PATCH users/<guest>", #"{"display_name": "Guest"}"#, admins, 204),
        Row("DELETE users/<missing>?new_owner=nobody", admins, 404),
        Row("POST users/<missing>/invitation", admins, 404),
        Row("DELETE users/<guest>/two-factor", admins, 204),
        Row("GET directory?q=guest", unscoped),
        Row("GET branding", admins),
        Row("PUT branding", "{}", admins, 204),
        Row("GET config", admins),
        Row("PATCH config/<missing>", "{}", admins, 404),
        Row("POST config/<network>/test", "{}", admins),
        Row("GET policy", admins),
        Row("PATCH policy", #"{"directory": true}"#, admins, 204),
        Row("POST invitations", #"{"username": "guest"}"#, everyone, 400),
        Row("GET access-keys", unscoped),
        Row("POST access-keys", unscoped, 201),
        Row("DELETE access-keys/<HF00>", unscoped, 404),
        Row("DELETE access-keys/<key>", unscopedCreators, 204),
        Row("GET buckets", unscoped),
        Row("POST buckets", "{}", unscoped, 400),
        Row("PUT buckets/<bucket>/access", #"{"public": true}"#, unscopedCreators, 204),
        Row("PUT buckets/<bucket>/expiry", #"{"days": 1}"#, unscopedCreators, 204),
        Row("GET webhooks", unscoped),
        Row(
            "POST webhooks", #"{"folder_id": "<root>", "url": "https://a.example"}"#,
            unscopedViewers, 201),
        Row("DELETE webhooks/<webhook>", unscopedCreators, 204),
        Row("POST webhooks/<webhook>/enable", unscopedCreators, 204),
        Row("POST webhooks/<webhook>/test", unscopedCreators),
        Row("GET cluster/webhooks", admins),
        Row("DELETE cluster/webhooks/<owner:0>", admins, 404),
        Row("GET teams", unscoped),
        Row("POST teams", #"{"name": "<new>"}"#, admins, 201),
        Row("GET teams/<crew>", members),
        Row("PATCH teams/<crew>", #"{"display_name": "Crew"}"#, leaders, 204),
        Row("DELETE teams/<missing>?new_owner=nobody", admins, 404),
        Row("PUT teams/<crew>/members/<guest>", #"{"role": "viewer"}"#, leaders, 204),
        Row("DELETE teams/<crew>/members/<guest>", leaders, 204),
        Row("POST teams/<crew>/drives", #"{"name": "<new>"}"#, admins, 201),
        Row("GET cluster", admins),
        Row("GET cluster/health", admins),
        Row("GET cluster/packages", admins),
        Row("GET cluster/setup", admins),
        Row(
            "PATCH cluster/setup", #"{"saved_master_key": "000102030405060708090a0b0c0d0e0f"}"#,
            admins, 204),
        Row("GET edges", signedIn),
        Row("GET drives", signedIn),
        Row("GET drives/<drive>/backlog", viewers),
        Row("GET drives/<drive>/usage", managers),
        Row("GET drives/<drive>/usage/largest", managers),
        Row("GET drives/<drive>/usage/links", managers),
        Row("GET cluster/usage", admins),
        Row("GET cluster/usage/accounts", admins),
        Row("PATCH drives/<drive>", #"{"quota_bytes": null}"#, admins, 204),
    ]

    private static let files = [
        Row("GET files?path=<drive>/file", viewers),
        Row("GET files/<file>", viewers),
        Row("PATCH files/<fresh>", #"{"name": "other", "replace": true}"#, editors),
        Row("DELETE files/<fresh>", editors),
        Row("GET files/<root>/children", viewers),
        Row("POST files/<file>/copy", #"{"path": "<new path>"}"#, editors, 201),
        Row("GET files/<image>/thumbnail", viewers),
        Row("HEAD files/<image>/thumbnail", viewers),
        Row("GET files/<pdf>/pages/<1>", viewers),
        Row("GET files/<file>/encoding", viewers),
        Row("GET files/<file>/text", editors),
        // The request has no condition.
        Row("PUT files/<file>/text", editors, 400),
        Row(
            "GET files/<file>/replaced-saves/<\(String(repeating: "0", count: 64))>",
            viewers, 404),
        Row("GET files/<file>/sums", viewers),
        Row("GET files/<file>/versions", viewers),
        Row("POST files/<file>/versions/<version>/restore", editors),
        Row("DELETE files/<file>/versions", unscopedManagers, 204),
        Row("DELETE files/<file>/versions/<version>", unscopedManagers, 204),
        Row("GET files/<file>/nested-links", editors),
        Row("GET files/<root>/rewind/activity", unscopedEditors),
        // The time is in the future.
        Row("GET files/<root>/rewind?to=<time>", unscopedEditors, 409),
        Row("POST files/<root>/rewind", #"{"to": "<time>"}"#, unscopedEditors, 409),
        Row("GET files/<file>/relay", editors, 400),
        Row("GET files/<file>/locks", viewers),
        Row("DELETE files/<file>/locks/<00000000-0000-0000-0000-000000000000>", editors, 409),
        Row("POST files/<file>/fences/<7>", viewers),
        Row("POST folders", #"{"path": "<new path>"}"#, editors, 201),
        Row("POST batch", #"{"changes": []}"#, signedIn),
        // Each file has its own status.
        Row("POST fetch", #"{"files": [{"id": "<file>"}]}"#, signedIn),
        Row("POST download-urls", #"{"files": [{"id": "<file>"}]}"#, signedIn),
        // Strangers find nothing in the trash.
        Row("GET trash?drive=<drive>", signedIn),
        Row("DELETE trash?drive=<drive>", unscopedManagers, 204),
        Row("POST trash/<trashed>/restore", editors),
        Row("DELETE trash/<trashed>", unscopedManagers, 204),
        Row("GET tree/<root>", viewers),
        Row("GET changes?folder=<root>", viewers),
        Row("GET notifications?wait=0", signedIn),
        Row("GET photos", unscoped),
        Row("GET photos/months", unscoped),
        Row("GET files/<image>/locations", viewers),
        Row("GET me/photo-folders", unscoped),
        Row("PUT me/photo-folders", #"{"included": []}"#, unscoped, 204),
        Row("GET me/shared-copies", unscoped),
        Row(
            "PUT me/shared-copies/<fresh>", #"{"original": "<file>"}"#,
            [401, 204, 404, 404, 404, 404, 404, 404, 404, 403, 403]),
        Row("GET favorites", unscoped),
        Row("PUT favorites/<file>", unscopedViewers, 204),
        Row("DELETE favorites/<file>", unscoped, 204),
        Row("GET files/<file>/activity", viewers),
        Row("GET search?q=f&folder=<root>", viewers),
        Row("GET audit?drive=<drive>", managers),
    ]

    private static let transfers = [
        Row("GET archive/<drive>", viewers),
        Row("HEAD archive/<drive>?format=tar", viewers),
        Row("GET content/<file>", viewers),
        Row("HEAD content/<file>", viewers),
        Row("PUT content/<new path>", "x", uploaders, 201),
        Row("GET uploads", signedIn),
        Row("POST uploads", #"{"path": "<new path>", "size": 1}"#, uploaders, 201),
        Row("GET uploads/<upload>", creators),
        Row("DELETE uploads/<upload>", creators, 204),
        Row("PUT uploads/<upload>/chunks/<1>", "x", creators),
        // The upload's only chunk is missing.
        Row("POST uploads/<upload>/complete", creators, 409),
        Row("GET jobs", unscoped),
        Row("GET jobs/<job>", unscopedCreators),
        Row("DELETE jobs/<job>", unscopedCreators, 204),
        Row(
            "POST jobs", #"{"kind": "copy", "items": ["<fresh>"], "parent_id": "<root>"}"#,
            unscopedEditors, 202),
    ]

    private static let sharing = [
        Row("GET access?action=read&path=<drive>/file&user=guest", unscopedCreators),
        Row("GET files/<file>/access", viewers),
        Row("GET files/<file>/grants", managers),
        Row("POST files/<file>/grants", #"{"username": "guest", "role": "viewer"}"#, managers, 201),
        Row("DELETE files/<file>/grants/<guest>", managers, 204),
        Row("GET rules", signedIn),
        Row("GET me/links", unscoped),
        Row("DELETE me/links/<missing>/<000102030405060708090a0b>", unscoped, 404),
        Row("GET links", admins),
        Row("DELETE links/<missing>/<000102030405060708090a0b>", admins, 404),
        Row("GET scanning/findings", admins),
        Row("POST scanning/findings/<missing>/release", admins, 404),
        Row("POST scanning/rescan", admins, 400),
        Row("POST user-imports", #"{"csv": "username\nmissing", "dry_run": true}"#, admins),
        Row("GET files/<file>/links", managers),
        Row("POST files/<file>/links", "{}", managers, 201),
        Row("PATCH files/<file>/links/<0123>", #"{"label": "x"}"#, managers, 404),
        Row("DELETE files/<file>/links/<0123>", managers, 404),
        Row("POST files/<file>/links/<0123>/reveal", managers, 404),
        Row(
            "POST files/<file>/links/<0123>/mail", #"{"to": []}"#,
            [401, 404, 404, 404, 403, 403, 404, 403, 404, 403, 403]),
        Row("GET mounts", [401, 200, 200, 200, 200, 200, 200, 200, 200, 200, 403]),
        Row("GET shares/with-me", signedIn),
        Row("PATCH shares/with-me/<root>", #"{"state": "declined"}"#, grantees, 204),
        Row("GET me/notifications", unscoped),
        Row("POST me/notifications/read", #"{"ids": []}"#, unscoped, 204),
        Row("GET shares/by-me", unscoped),
    ]
}

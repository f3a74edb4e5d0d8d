import Catalog
import DriveAccess
import Gateway
import HTTPSyntax

/// The endpoints of the files API. `ops/reference/openapi.yaml` documents them.
extension FilesRoute {
    package static let all: [FilesRoute] = [
        .init(.get, "openapi.yaml", for: .anyone, APIDescription.get),
        .init(.post, "sessions", for: .anyone, SessionOperations.create),
        .init(.get, "sessions", for: .users, SessionOperations.list),
        .init(.delete, "sessions/{}", setup: true, SessionOperations.revoke),
        .init(.post, "me/file-sessions", for: .recentSignIn, SessionOperations.derive),
        .init(
            .post, "me/reauthenticate", for: .users, setup: true, SessionOperations.reauthenticate),
        .init(.get, "sso", for: .anyone, SignOnOperations.get),
        .init(.post, "sso/sign-ins", for: .anyone, SignOnOperations.begin),
        // Identity providers add parameters, which must be ignored (RFC 6749 §4.1.2).
        .init(.get, "sso/callback", for: .anyone, query: nil, SignOnOperations.finish),
        .init(
            .post, "sso/logout", for: .anyone, query: nil, readsBody: true,
            SignOnOperations.logOut),
        .init(.post, "me/sso", for: .users, SignOnOperations.confirm),
        .init(.delete, "users/{}/sso", for: .administrators, SignOnOperations.unlink),
        .init(.get, "me", setup: true, UserOperations.me),
        .init(.patch, "me", for: .users, UserOperations.changeMe),
        .init(.put, "me/password", for: .users, UserOperations.changePassword),
        .init(.get, "me/mail", for: .users, MailOperations.getPreferences),
        .init(.patch, "me/mail", for: .users, MailOperations.changePreferences),
        .init(
            .post, "me/email-confirmation", for: .recentSignIn, MailOperations.requestConfirmation),
        .init(.put, "me/email-confirmation", for: .users, MailOperations.confirm),
        .init(.post, "password-reset", for: .anyone, MailOperations.requestReset),
        .init(.put, "password-reset", for: .anyone, MailOperations.completeReset),
        .init(.get, "me/two-factor", for: .users, setup: true, TwoFactorOperations.get),
        .init(.post, "me/two-factor", for: .recentSignIn, setup: true, TwoFactorOperations.propose),
        .init(.put, "me/two-factor", for: .recentSignIn, setup: true, TwoFactorOperations.set),
        .init(.delete, "me/two-factor", for: .recentSignIn, TwoFactorOperations.remove),
        .init(.get, "teams", for: .users, query: "mine limit cursor", TeamOperations.list),
        .init(.post, "teams", for: .administrators, TeamOperations.create),
        .init(.get, "teams/{}", for: .users, TeamOperations.get),
        .init(.patch, "teams/{}", for: .users, TeamOperations.change),
        .init(.delete, "teams/{}", for: .administrators, query: "new_owner", TeamOperations.remove),
        .init(.put, "teams/{}/members/{}", for: .users, TeamOperations.setMember),
        .init(.delete, "teams/{}/members/{}", for: .users, TeamOperations.removeMember),
        .init(.post, "teams/{}/drives", for: .administrators, TeamOperations.createDrive),
        .init(.get, "users", for: .administrators, query: "q limit cursor", UserOperations.list),
        .init(.post, "users", for: .administrators, UserOperations.create),
        .init(
            .post, "user-imports", for: .administrators, maxBytes: 2 * UserImport.maxBytes,
            UserImportOperations.run),
        .init(.patch, "users/{}", for: .administrators, UserOperations.change),
        .init(.delete, "users/{}", for: .administrators, query: "new_owner", UserOperations.remove),
        .init(.post, "users/{}/invitation", for: .administrators, UserOperations.invite),
        .init(.delete, "users/{}/two-factor", for: .administrators, TwoFactorOperations.reset),
        .init(.get, "directory", for: .allFiles, query: "q exact", DirectoryOperations.search),
        .init(.get, "policy", for: .administrators, DirectoryOperations.getPolicy),
        .init(.patch, "policy", for: .administrators, DirectoryOperations.changePolicy),
        .init(.get, "branding", for: .administrators, BrandingOperations.get),
        .init(
            .put, "branding", for: .administrators, maxBytes: 2 * Branding.maxLogoBytes,
            BrandingOperations.set),
        .init(.get, "config", for: .administrators, ConfigOperations.list),
        .init(.patch, "config/{}", for: .administrators, readsBody: true, ConfigOperations.change),
        .init(.post, "config/{}/test", for: .administrators, ConfigOperations.test),
        .init(.post, "invitations", for: .anyone, UserOperations.acceptInvitation),
        .init(.get, "access-keys", for: .users, AccessKeyOperations.list),
        .init(.post, "access-keys", for: .recentSignIn, AccessKeyOperations.create),
        .init(.delete, "access-keys/{}", for: .users, AccessKeyOperations.delete),
        .init(.get, "buckets", for: .users, query: "cursor", OwnBucketOperations.list),
        .init(.post, "buckets", for: .users, OwnBucketOperations.create),
        .init(.put, "buckets/{}/access", for: .users, OwnBucketOperations.setAccess),
        .init(.put, "buckets/{}/expiry", for: .users, OwnBucketOperations.setExpiry),
        .init(.get, "webhooks", for: .users, WebhookOperations.list),
        .init(.post, "webhooks", for: .recentSignIn, WebhookOperations.create),
        .init(.delete, "webhooks/{}", for: .users, WebhookOperations.delete),
        .init(.post, "webhooks/{}/enable", for: .recentSignIn, WebhookOperations.enable),
        .init(.post, "webhooks/{}/test", for: .users, WebhookOperations.test),
        .init(
            .get, "cluster/webhooks", for: .administrators, query: "limit cursor",
            WebhookOperations.listAll),
        .init(.delete, "cluster/webhooks/{}", for: .administrators, WebhookOperations.revoke),

        .init(.get, "cluster", for: .administrators, ClusterOperations.get),
        .init(.get, "cluster/health", for: .users, ClusterOperations.getHealth),
        .init(.get, "cluster/packages", for: .administrators, ClusterOperations.listPackages),
        .init(.get, "cluster/setup", for: .users, ClusterOperations.getSetup),
        .init(.patch, "cluster/setup", for: .administrators, ClusterOperations.changeSetup),
        .init(.get, "edges", ClusterOperations.listEdges),

        .init(.get, "drives", query: "owner limit cursor", DriveOperations.list),
        .init(.patch, "drives/{}", for: .administrators, DriveOperations.change),
        .init(.get, "drives/{}/backlog", DriveOperations.backlog),
        .init(.get, "drives/{}/usage", query: "days table format", UsageOperations.getDrive),
        .init(
            .get, "drives/{}/usage/largest", query: "kind limit cursor format",
            UsageOperations.listLargest),
        .init(
            .get, "drives/{}/usage/links", query: "limit cursor format", UsageOperations.listLinks),
        .init(
            .get, "cluster/usage", for: .administrators, query: "days account format",
            UsageOperations.getCluster),
        .init(
            .get, "cluster/usage/accounts", for: .administrators,
            query: "kind order limit cursor format", UsageOperations.listAccounts),
        .init(.get, "files", query: "path children cursor fields", FileOperations.find),
        .init(.get, "files/{}", query: "restore_generation", lookup: .metadata, FileOperations.get),
        .init(.patch, "files/{}", conditional: true, FileOperations.move),
        .init(.delete, "files/{}", conditional: true, FileOperations.delete),
        .init(.get, "files/{}/children", query: "limit cursor fields", FileOperations.children),
        .init(.post, "files/{}/copy", conditional: true, FileOperations.copy),
        .init(
            .get, "files/{}/thumbnail", query: "version_id size", lookup: .content,
            ThumbnailOperations.get),
        .init(
            .head, "files/{}/thumbnail", query: "version_id size", lookup: .content,
            ThumbnailOperations.get),
        .init(
            .get, "files/{}/pages/{}", query: "version_id", lookup: .content,
            ThumbnailOperations.getPage),
        .init(
            .get, "files/{}/encoding", query: "version_id encoding", lookup: .content,
            ContentOperations.getEncoding),
        .init(.get, "files/{}/text", ContentOperations.openText),
        .init(
            .put, "files/{}/text", query: "size save_id keep encoding", conditional: true,
            readsBody: true, compressed: true, ContentOperations.saveText),
        .init(.get, "files/{}/replaced-saves/{}", VersionOperations.findReplaced),
        .init(
            .get, "files/{}/sums", query: "version_id offset length piece_size", lookup: .content,
            SumOperations.get),
        .init(
            .get, "files/{}/versions", query: "restore_generation limit cursor", lookup: .metadata,
            VersionOperations.list),
        .init(.delete, "files/{}/versions", for: .recentSignIn, VersionOperations.delete),
        .init(.delete, "files/{}/versions/{}", for: .recentSignIn, VersionOperations.delete),
        .init(.post, "files/{}/versions/{}/restore", conditional: true, VersionOperations.restore),
        .init(
            .get, "files/{}/rewind", for: .allFiles, query: "to limit cursor",
            RewindOperations.preview),
        .init(.post, "files/{}/rewind", for: .allFiles, RewindOperations.start),
        .init(.get, "files/{}/rewind/activity", for: .allFiles, RewindOperations.activity),
        .init(.get, "files/{}/relay", RelayOperations.open),
        .init(.get, "files/{}/locks", lookup: .metadata, LockOperations.list),
        .init(.delete, "files/{}/locks/{}", LockOperations.delete),
        .init(.post, "files/{}/fences/{}", FenceOperations.create),
        .init(.post, "folders", FileOperations.createFolder),
        .init(.post, "batch", readsBody: true, compressed: true, BatchOperations.run),
        .init(.post, "fetch", readsBody: true, FetchOperations.run),
        .init(.post, "download-urls", maxBytes: 1 << 20, DownloadURLOperations.create),
        .init(.get, "archive/{*}", query: "format only", ArchiveOperations.get),
        .init(.head, "archive/{*}", query: "format only", ArchiveOperations.get),
        .init(
            .get, "content/{*}", query: "download version_id version", lookup: .content,
            ContentOperations.get),
        .init(
            .head, "content/{*}", query: "download version_id version", lookup: .content,
            ContentOperations.get),
        .init(
            .put, "content/{*}",
            query: "parents modified_at executable owner_only compression encoding untrusted",
            conditional: true, readsBody: true, compressed: true, ContentOperations.put),
        .init(.get, "uploads", query: "drive limit cursor", UploadOperations.list),
        .init(
            .post, "uploads", conditional: true, maxBytes: UploadOperations.maxBodyBytes,
            UploadOperations.create),
        .init(.get, "uploads/{}", UploadOperations.get),
        .init(.delete, "uploads/{}", UploadOperations.cancel),
        .init(
            .put, "uploads/{}/chunks/{}", query: "sha256 offset length complete", readsBody: true,
            compressed: true, UploadOperations.putPart),
        .init(.post, "uploads/{}/complete", UploadOperations.complete),
        .init(.get, "jobs", for: .allFiles, JobOperations.list),
        .init(.get, "jobs/{}", for: .allFiles, JobOperations.get),
        .init(.get, "audit", query: "drive about limit cursor", AuditOperations.list),
        .init(.get, "trash", query: "drive limit cursor", TrashOperations.list),
        .init(.delete, "trash", query: "drive", TrashOperations.empty),
        .init(.post, "trash/{}/restore", TrashOperations.restore),
        .init(.delete, "trash/{}", TrashOperations.purge),
        .init(
            .get, "tree/{}",
            query: "limit cursor fields digest snapshot placeholders restore_generation",
            TreeOperations.list),
        .init(
            .get, "changes",
            query: "folder since seen wait limit fields locks ancestors snapshot placeholders "
                + "restore_generation", ChangeOperations.list),
        .init(
            .get, "notifications", query: "since wait account folder", NotificationOperations.wait),
        .init(
            .get, "search", query: "q content type order after before folder limit cursor",
            SearchOperations.search),
        .init(
            .get, "photos", for: .allFiles, query: "after before utc_offset limit cursor",
            PhotoOperations.list),
        .init(
            .get, "photos/months", for: .allFiles, query: "after before utc_offset",
            PhotoOperations.countByMonth),
        .init(.get, "files/{}/locations", PhotoOperations.countLocations),
        .init(.get, "me/photo-folders", for: .allFiles, PhotoOperations.listFolders),
        .init(.put, "me/photo-folders", for: .allFiles, PhotoOperations.setFolders),
        .init(.get, "favorites", for: .allFiles, FavoriteOperations.list),
        .init(.put, "favorites/{}", for: .allFiles, FavoriteOperations.add),
        .init(.delete, "favorites/{}", for: .allFiles, FavoriteOperations.remove),
        .init(.get, "files/{}/activity", lookup: .metadata, AuditOperations.listActivity),

        .init(
            .get, "access", for: .users, query: AccessQuestion.parameters, GrantOperations.explain),
        .init(.get, "files/{}/access", lookup: .metadata, GrantOperations.listAccess),
        .init(.get, "files/{}/grants", query: "cursor", lookup: .metadata, GrantOperations.list),
        .init(.post, "files/{}/grants", lookup: .sharing, GrantOperations.set),
        .init(.delete, "files/{}/grants/{}", GrantOperations.delete),
        .init(.get, "files/{}/links", lookup: .metadata, ShareLinkOperations.list),
        .init(.get, "files/{}/nested-links", ShareLinkOperations.listNested),
        .init(.post, "files/{}/links", lookup: .sharing, ShareLinkOperations.create),
        .init(.patch, "files/{}/links/{}", ShareLinkOperations.change),
        .init(.delete, "files/{}/links/{}", ShareLinkOperations.delete),
        .init(.post, "files/{}/links/{}/reveal", ShareLinkOperations.reveal),
        .init(.post, "files/{}/links/{}/mail", for: .users, ShareLinkOperations.mail),
        .init(.get, "rules", LinkListOperations.rules),
        .init(.get, "me/links", for: .users, query: "limit cursor", LinkListOperations.listOwn),
        .init(.delete, "me/links/{}/{}", for: .users, LinkListOperations.revokeOwn),
        .init(
            .get, "links", for: .administrators, query: "user limit cursor",
            LinkListOperations.listAll),
        .init(.delete, "links/{}/{}", for: .administrators, LinkListOperations.revokeAny),
        .init(
            .get, "scanning/findings", for: .administrators, query: "verdict limit cursor",
            ScanOperations.listFindings),
        .init(.post, "scanning/findings/{}/release", for: .administrators, ScanOperations.release),
        .init(.post, "scanning/rescan", for: .administrators, ScanOperations.rescan),
        .init(.get, "mounts", for: .allFiles, query: "folder", MountOperations.list),
        .init(.get, "shares/with-me", query: "limit cursor", ShareOperations.withMe),
        .init(.patch, "shares/with-me/{}", for: .allFiles, ShareOperations.answer),
        .init(.get, "shares/by-me", for: .allFiles, query: "limit cursor", ShareOperations.byMe),
        .init(.get, "me/notifications", for: .users, InboxOperations.list),
        .init(.post, "me/notifications/read", for: .users, InboxOperations.markRead),
    ]
}

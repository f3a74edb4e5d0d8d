import Formats
import HTTPSyntax

/// The endpoints of the files API, with their paths after `/v1/`. `ops/reference/openapi.yaml`
/// explains them, and `Routes.swift` in FilesAPI says who may call each and what serves it.
public enum API {
    /// The header that refuses a write to a name which exists in another case or normalization.
    public static let exactSpelling = ("holdfast-spelling", "exact")

    public static let getDescription = Endpoint<Void, RawBody>(.get, "openapi.yaml")

    // MARK: Sessions

    public static let signIn = Endpoint<Requests.SignIn, NewSessionDocument>(.post, "sessions")
    public static let listSessions = Endpoint<Void, DocumentList<SessionDocument>>(.get, "sessions")
    public static let revokeSession = Endpoint<Void, Void>(.delete, "sessions/{}")
    public static let createFileSession = Endpoint<Requests.FileSession, NewSessionDocument>(
        .post, "me/file-sessions")
    public static let reauthenticate = Endpoint<Requests.Reauthentication, Void>(
        .post, "me/reauthenticate")
    public static let getSignOn = Endpoint<Void, SignOnDocument>(.get, "sso")
    public static let beginSignOn = Endpoint<Requests.SignOn, AuthorizationDocument>(
        .post, "sso/sign-ins")
    public static let finishSignOn = Endpoint<Void, RawBody>(.get, "sso/callback")
    public static let signOnLogout = Endpoint<RawBody, RawBody>(.post, "sso/logout")
    public static let confirmSignOn = Endpoint<Requests.SignOnConfirmation, AuthorizationDocument>(
        .post, "me/sso")
    public static let unlinkSignOn = Endpoint<Void, Void>(.delete, "users/{}/sso")

    // MARK: The user's account

    public static let getAccount = Endpoint<Void, AccountDocument>(.get, "me")
    public static let changeProfile = Endpoint<Requests.Profile, UserDocument>(.patch, "me")
    public static let changePassword = Endpoint<Requests.PasswordChange, NewSessionDocument>(
        .put, "me/password")
    public static let getMailPreferences = Endpoint<Void, MailPreferencesDocument>(.get, "me/mail")
    public static let changeMailPreferences = Endpoint<
        Requests.MailPreferences, MailPreferencesDocument
    >(.patch, "me/mail")
    public static let requestConfirmation = Endpoint<Void, Void>(.post, "me/email-confirmation")
    public static let confirmEmail = Endpoint<Requests.EmailConfirmation, Void>(
        .put, "me/email-confirmation")
    public static let requestPasswordReset = Endpoint<Requests.ForgottenPassword, Void>(
        .post, "password-reset")
    public static let resetPassword = Endpoint<Requests.PasswordReset, Void>(.put, "password-reset")
    public static let getTwoFactor = Endpoint<Void, TwoFactorDocument>(.get, "me/two-factor")
    public static let proposeTwoFactor = Endpoint<Void, TwoFactorSecretDocument>(
        .post, "me/two-factor")
    public static let setTwoFactor = Endpoint<Requests.TwoFactor, RecoveryCodesDocument>(
        .put, "me/two-factor")
    public static let removeTwoFactor = Endpoint<Void, Void>(.delete, "me/two-factor")

    // MARK: Teams

    public static let listTeams = Endpoint<Void, DocumentPage<TeamDocument>>(.get, "teams")
    public static let createTeam = Endpoint<Requests.NewTeam, NameDocument>(.post, "teams")
    public static let getTeam = Endpoint<Void, TeamDocument>(.get, "teams/{}")
    public static let changeTeam = Endpoint<Requests.TeamChange, Void>(.patch, "teams/{}")
    public static let deleteTeam = Endpoint<Void, Void>(.delete, "teams/{}")
    public static let setMember = Endpoint<Requests.Membership, Void>(.put, "teams/{}/members/{}")
    public static let removeMember = Endpoint<Void, Void>(.delete, "teams/{}/members/{}")
    public static let createDrive = Endpoint<Requests.NewDrive, NameDocument>(
        .post, "teams/{}/drives")

    // MARK: Users and settings

    public static let listUsers = Endpoint<Void, UsersDocument>(.get, "users")
    public static let createUser = Endpoint<Requests.NewUser, NewUserDocument>(.post, "users")
    public static let importUsers = Endpoint<Requests.UserImport, UserImportDocument>(
        .post, "user-imports")
    public static let changeUser = Endpoint<Requests.UserChange, Void>(.patch, "users/{}")
    public static let deleteUser = Endpoint<Void, Void>(.delete, "users/{}")
    public static let inviteUser = Endpoint<Void, InvitationDocument>(.post, "users/{}/invitation")
    public static let resetTwoFactor = Endpoint<Void, Void>(.delete, "users/{}/two-factor")
    public static let searchDirectory = Endpoint<Void, DirectoryDocument>(.get, "directory")
    public static let getPolicy = Endpoint<Void, PolicyDocument>(.get, "policy")
    public static let changePolicy = Endpoint<Requests.Policy, Void>(.patch, "policy")
    public static let getBranding = Endpoint<Void, BrandingDocument>(.get, "branding")
    public static let setBranding = Endpoint<Requests.Branding, Void>(.put, "branding")
    public static let listConfig = Endpoint<Void, DocumentList<ConfigSectionDocument>>(
        .get, "config")
    public static let changeConfig = Endpoint<RawBody, ConfigSectionDocument>(.patch, "config/{}")
    public static let testConfig = Endpoint<
        Requests.ConfigTest, DocumentList<ConfigFindingDocument>
    >(.post, "config/{}/test")
    public static let acceptInvitation = Endpoint<Requests.Invitation, NewSessionDocument>(
        .post, "invitations")

    // MARK: Buckets

    public static let listAccessKeys = Endpoint<Void, DocumentList<AccessKeyDocument>>(
        .get, "access-keys")
    public static let createAccessKey = Endpoint<Requests.NewAccessKey, NewAccessKeyDocument>(
        .post, "access-keys")
    public static let deleteAccessKey = Endpoint<Void, Void>(.delete, "access-keys/{}")
    public static let listBuckets = Endpoint<Void, BucketPageDocument>(.get, "buckets")
    public static let createBucket = Endpoint<Requests.NewBucket, Void>(.post, "buckets")
    public static let setBucketAccess = Endpoint<Requests.BucketAccess, Void>(
        .put, "buckets/{}/access")
    public static let setBucketExpiry = Endpoint<Requests.BucketExpiry, Void>(
        .put, "buckets/{}/expiry")

    // MARK: Webhooks

    public static let listWebhooks = Endpoint<Void, DocumentList<WebhookDocument>>(.get, "webhooks")
    public static let createWebhook = Endpoint<Requests.NewWebhook, NewWebhookDocument>(
        .post, "webhooks")
    public static let deleteWebhook = Endpoint<Void, Void>(.delete, "webhooks/{}")
    public static let enableWebhook = Endpoint<Void, Void>(.post, "webhooks/{}/enable")
    public static let testWebhook = Endpoint<Void, WebhookDeliveryDocument>(
        .post, "webhooks/{}/test")
    public static let listAllWebhooks = Endpoint<Void, DocumentPage<WebhookDocument>>(
        .get, "cluster/webhooks")
    public static let deleteAnyWebhook = Endpoint<Void, Void>(.delete, "cluster/webhooks/{}")

    // MARK: The cluster

    public static let getCluster = Endpoint<Void, ClusterDocument>(.get, "cluster")
    public static let getHealth = Endpoint<Void, DocumentList<HealthDocument>>(
        .get, "cluster/health")
    public static let listPackages = Endpoint<Void, DocumentList<PackageDocument>>(
        .get, "cluster/packages")
    public static let getSetup = Endpoint<Void, SetupDocument>(.get, "cluster/setup")
    public static let changeSetup = Endpoint<Requests.Setup, Void>(.patch, "cluster/setup")
    public static let listEdges = Endpoint<Void, EdgesDocument>(.get, "edges")

    // MARK: Drives

    public static let listDrives = Endpoint<Void, DocumentPage<DriveDocument>>(.get, "drives")
    public static let changeDrive = Endpoint<Requests.DriveChange, Void>(.patch, "drives/{}")
    public static let getBacklog = Endpoint<Void, BacklogDocument>(.get, "drives/{}/backlog")
    public static let getDriveUsage = Endpoint<Void, DriveUsageDocument>(.get, "drives/{}/usage")
    public static let listLargest = Endpoint<Void, LargestItemsDocument>(
        .get, "drives/{}/usage/largest")
    public static let listLinkUsage = Endpoint<Void, LinkUsageDocument>(
        .get, "drives/{}/usage/links")
    public static let getClusterUsage = Endpoint<Void, ClusterUsageDocument>(.get, "cluster/usage")
    public static let listAccountUsage = Endpoint<Void, AccountUsageDocument>(
        .get, "cluster/usage/accounts")

    // MARK: Files

    public static let findFile = Endpoint<Void, FileDocument>(.get, "files")
    public static let getFile = Endpoint<Void, FileDocument>(.get, "files/{}")
    public static let moveFile = Endpoint<Requests.MoveOrCopy, FileDocument>(.patch, "files/{}")
    public static let deleteFile = Endpoint<Void, FileDocument>(.delete, "files/{}")
    public static let listChildren = Endpoint<Void, ChildrenDocument>(.get, "files/{}/children")
    public static let copyFile = Endpoint<Requests.MoveOrCopy, FileDocument>(.post, "files/{}/copy")
    public static let createFolder = Endpoint<Requests.NewFolder, FileDocument>(.post, "folders")
    public static let getThumbnail = Endpoint<Void, RawBody>(.get, "files/{}/thumbnail")
    public static let headThumbnail = Endpoint<Void, RawBody>(.head, "files/{}/thumbnail")
    public static let getPage = Endpoint<Void, RawBody>(.get, "files/{}/pages/{}")
    public static let getEncoding = Endpoint<Void, EncodingDocument>(.get, "files/{}/encoding")
    public static let openText = Endpoint<Void, OpenedTextDocument>(.get, "files/{}/text")
    public static let saveText = Endpoint<RawBody, SavedTextDocument>(.put, "files/{}/text")
    public static let getReplacedSave = Endpoint<Void, ReplacedSaveDocument>(
        .get, "files/{}/replaced-saves/{}")
    public static let getSums = Endpoint<Void, BlockHashesDocument>(.get, "files/{}/sums")

    // MARK: Versions

    public static let listVersions = Endpoint<Void, DocumentPage<VersionDocument>>(
        .get, "files/{}/versions")
    public static let deleteVersions = Endpoint<Void, Void>(.delete, "files/{}/versions")
    public static let deleteVersion = Endpoint<Void, Void>(.delete, "files/{}/versions/{}")
    public static let restoreVersion = Endpoint<Void, FileDocument>(
        .post, "files/{}/versions/{}/restore")
    public static let previewRewind = Endpoint<Void, RewindDocument>(.get, "files/{}/rewind")
    public static let rewind = Endpoint<Requests.Rewind, JobDocument>(.post, "files/{}/rewind")
    public static let getRewindActivity = Endpoint<Void, RewindActivityDocument>(
        .get, "files/{}/rewind/activity")

    // MARK: Locks and fences

    public static let openRelay = Endpoint<Void, RawBody>(.get, "files/{}/relay")
    public static let listLocks = Endpoint<Void, DocumentList<LockDocument>>(.get, "files/{}/locks")
    public static let deleteLock = Endpoint<Void, Void>(.delete, "files/{}/locks/{}")
    public static let createFence = Endpoint<Void, FenceDocument>(.post, "files/{}/fences/{}")

    // MARK: Transfers

    public static let batch = Endpoint<Requests.Batch, BatchDocument>(.post, "batch")
    public static let fetch = Endpoint<Requests.Fetch, RawBody>(.post, "fetch")
    public static let createDownloadURLs = Endpoint<Requests.DownloadURLs, DownloadURLsDocument>(
        .post, "download-urls")
    public static let getArchive = Endpoint<Void, RawBody>(.get, "archive/{*}")
    public static let headArchive = Endpoint<Void, RawBody>(.head, "archive/{*}")
    public static let getContent = Endpoint<Void, RawBody>(.get, "content/{*}")
    public static let headContent = Endpoint<Void, RawBody>(.head, "content/{*}")
    public static let putContent = Endpoint<RawBody, FileDocument>(.put, "content/{*}")
    public static let listUploads = Endpoint<Void, DocumentPage<UploadDocument>>(.get, "uploads")
    public static let createUpload = Endpoint<Requests.NewUpload, UploadProgressDocument>(
        .post, "uploads")
    public static let getUpload = Endpoint<Void, UploadProgressDocument>(.get, "uploads/{}")
    public static let cancelUpload = Endpoint<Void, Void>(.delete, "uploads/{}")
    public static let putPart = Endpoint<RawBody, StoredPartDocument>(.put, "uploads/{}/chunks/{}")
    public static let completeUpload = Endpoint<Requests.UploadCompletion, FileDocument>(
        .post, "uploads/{}/complete")

    // MARK: Jobs, history and changes

    public static let listJobs = Endpoint<Void, DocumentList<JobDocument>>(.get, "jobs")
    public static let getJob = Endpoint<Void, JobDocument>(.get, "jobs/{}")
    public static let createJob = Endpoint<Requests.Selection, JobDocument>(.post, "jobs")
    public static let cancelJob = Endpoint<Void, Void>(.delete, "jobs/{}")
    public static let listAudit = Endpoint<Void, AuditDocument>(.get, "audit")
    public static let listActivity = Endpoint<Void, ItemActivityDocument>(.get, "files/{}/activity")
    public static let listTrash = Endpoint<Void, TrashDocument>(.get, "trash")
    public static let emptyTrash = Endpoint<Void, Void>(.delete, "trash")
    public static let restoreFile = Endpoint<Requests.Restore, FileDocument>(
        .post, "trash/{}/restore")
    public static let purgeFile = Endpoint<Void, Void>(.delete, "trash/{}")
    public static let listTree = Endpoint<Void, TreeDocument>(.get, "tree/{}")
    public static let listChanges = Endpoint<Void, ChangesDocument>(.get, "changes")
    public static let waitForChanges = Endpoint<Void, FolderChangesDocument>(.get, "notifications")

    // MARK: Search, photos and favorites

    public static let search = Endpoint<Void, SearchDocument>(.get, "search")
    public static let listPhotos = Endpoint<Void, SearchDocument>(.get, "photos")
    public static let countPhotos = Endpoint<Void, PhotoMonthsDocument>(.get, "photos/months")
    public static let countLocations = Endpoint<Void, PhotoLocationsDocument>(
        .get, "files/{}/locations")
    public static let listPhotoFolders = Endpoint<Void, PhotoFoldersDocument>(
        .get, "me/photo-folders")
    public static let setPhotoFolders = Endpoint<Requests.PhotoFolders, Void>(
        .put, "me/photo-folders")
    public static let listSharedCopies = Endpoint<Void, SharedCopiesDocument>(
        .get, "me/shared-copies")
    public static let recordSharedCopy = Endpoint<Requests.SharedCopy, Void>(
        .put, "me/shared-copies/{}")
    public static let listFavorites = Endpoint<Void, FavoritesDocument>(.get, "favorites")
    public static let addFavorite = Endpoint<Void, Void>(.put, "favorites/{}")
    public static let removeFavorite = Endpoint<Void, Void>(.delete, "favorites/{}")

    // MARK: Sharing

    public static let explainAccess = Endpoint<Void, AccessExplanationDocument>(.get, "access")
    public static let listAccess = Endpoint<Void, AccessListDocument>(.get, "files/{}/access")
    public static let listGrants = Endpoint<Void, DocumentPage<GrantDocument>>(
        .get, "files/{}/grants")
    public static let setGrant = Endpoint<Requests.Grant, FileDocument>(.post, "files/{}/grants")
    public static let deleteGrant = Endpoint<Void, Void>(.delete, "files/{}/grants/{}")
    public static let listLinks = Endpoint<Void, DocumentList<ShareLinkDocument>>(
        .get, "files/{}/links")
    public static let listNestedLinks = Endpoint<Void, NestedShareLinksDocument>(
        .get, "files/{}/nested-links")
    public static let createLink = Endpoint<Requests.ShareLink, ShareLinkURLDocument>(
        .post, "files/{}/links")
    public static let changeLink = Endpoint<Requests.ShareLink, ShareLinkDocument>(
        .patch, "files/{}/links/{}")
    public static let deleteLink = Endpoint<Void, Void>(.delete, "files/{}/links/{}")
    public static let revealLink = Endpoint<Void, ShareLinkURLDocument>(
        .post, "files/{}/links/{}/reveal")
    public static let mailLink = Endpoint<Requests.LinkMail, Void>(.post, "files/{}/links/{}/mail")
    public static let getRules = Endpoint<Void, RulesDocument>(.get, "rules")
    public static let listOwnLinks = Endpoint<Void, ShareLinksDocument>(.get, "me/links")
    public static let revokeOwnLink = Endpoint<Void, Void>(.delete, "me/links/{}/{}")
    public static let listAllLinks = Endpoint<Void, ShareLinksDocument>(.get, "links")
    public static let revokeAnyLink = Endpoint<Void, Void>(.delete, "links/{}/{}")

    // MARK: Virus scanning

    public static let listFindings = Endpoint<Void, FindingsDocument>(.get, "scanning/findings")
    public static let releaseFinding = Endpoint<Void, Void>(.post, "scanning/findings/{}/release")
    public static let rescan = Endpoint<Void, Void>(.post, "scanning/rescan")

    // MARK: What is shared with the user

    public static let listMounts = Endpoint<Void, MountsDocument>(.get, "mounts")
    public static let listSharedWithMe = Endpoint<Void, DocumentPage<ShareDocument>>(
        .get, "shares/with-me")
    public static let answerShare = Endpoint<Requests.ShareAnswer, Void>(
        .patch, "shares/with-me/{}")
    public static let listSharedByMe = Endpoint<Void, SharedByMeDocument>(.get, "shares/by-me")
    public static let listNotifications = Endpoint<Void, InboxDocument>(.get, "me/notifications")
    public static let markRead = Endpoint<Requests.ReadNotifications, Void>(
        .post, "me/notifications/read")

    /// The presigned API, with its paths after `/`. Most of its responses have no document type.
    public enum Presigned {
        public static let store = Endpoint<RawBody, JSONValue>(.post, "files")
        public static let beginUpload = Endpoint<Requests.PresignedUpload, JSONValue>(
            .post, "files/upload")
        public static let beginUploadInParts = Endpoint<Requests.UploadInParts, JSONValue>(
            .post, "files/presigned-url")
        public static let share = Endpoint<Requests.PresignedShare, JSONValue>(.post, "files/share")
        public static let getMetadata = Endpoint<Void, JSONValue>(.get, "files/metadata/{}")
        public static let download = Endpoint<Void, JSONValue>(.get, "files/download/{}")
        public static let getFile = Endpoint<Void, FileDocument>(.get, "files/{}")
        public static let deleteFile = Endpoint<Void, JSONValue>(.delete, "files/{}")
        public static let getDownloadURL = Endpoint<Void, JSONValue>(.get, "files/{}/presigned-url")
        public static let checkParts = Endpoint<Requests.PartReport, FileDocument>(
            .patch, "files/{}/chunks")
        public static let beginMultipart = Endpoint<Requests.NewMultipartUpload, JSONValue>(
            .post, "api/initiate-upload")
        public static let signPart = Endpoint<Requests.PartURL, JSONValue>(
            .post, "api/get-presigned-url")
        public static let putPart = Endpoint<RawBody, RawBody>(.put, "api/parts/{}/{}")
        public static let completeMultipart = Endpoint<Requests.MultipartCompletion, JSONValue>(
            .post, "api/complete-upload")
    }
}

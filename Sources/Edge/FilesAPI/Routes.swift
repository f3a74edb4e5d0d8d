import APIDocuments
import Catalog
import DriveAccess
import Gateway
import HTTPSyntax

/// The function that serves each endpoint of `API`, and what the server checks before it.
extension FilesRoute {
    package static let all: [FilesRoute] = [
        .init(API.getDescription, for: .anyone, APIDescription.get),
        .init(API.signIn, for: .anyone, status: .created, SessionOperations.create),
        .init(API.listSessions, for: .users, SessionOperations.list),
        .init(API.revokeSession, setup: true, SessionOperations.revoke),
        .init(
            API.createFileSession, for: .recentSignIn, status: .created, SessionOperations.derive),
        .init(API.reauthenticate, for: .users, setup: true, SessionOperations.reauthenticate),
        .init(API.getSignOn, for: .anyone, SignOnOperations.get),
        .init(API.beginSignOn, for: .anyone, status: .created, SignOnOperations.begin),
        // Identity providers add parameters, which must be ignored (RFC 6749 §4.1.2).
        .init(API.finishSignOn, for: .anyone, query: nil, SignOnOperations.finish),
        .init(API.signOnLogout, for: .anyone, query: nil, readsBody: true, SignOnOperations.logOut),
        .init(API.confirmSignOn, for: .users, status: .created, SignOnOperations.confirm),
        .init(API.unlinkSignOn, for: .administrators, SignOnOperations.unlink),
        .init(API.getAccount, setup: true, UserOperations.me),
        .init(API.changeProfile, for: .users, UserOperations.changeMe),
        .init(API.changePassword, for: .users, status: .created, UserOperations.changePassword),
        .init(API.getMailPreferences, for: .users, MailOperations.getPreferences),
        .init(API.changeMailPreferences, for: .users, MailOperations.changePreferences),
        .init(API.requestConfirmation, for: .recentSignIn, MailOperations.requestConfirmation),
        .init(API.confirmEmail, for: .users, MailOperations.confirm),
        .init(API.requestPasswordReset, for: .anyone, MailOperations.requestReset),
        .init(API.resetPassword, for: .anyone, MailOperations.completeReset),
        .init(API.getTwoFactor, for: .users, setup: true, TwoFactorOperations.get),
        .init(
            API.proposeTwoFactor, for: .recentSignIn, status: .created, setup: true,
            TwoFactorOperations.propose),
        .init(API.setTwoFactor, for: .recentSignIn, setup: true, TwoFactorOperations.set),
        .init(API.removeTwoFactor, for: .recentSignIn, TwoFactorOperations.remove),
        .init(API.listTeams, for: .users, query: "mine limit cursor", TeamOperations.list),
        .init(API.createTeam, for: .administrators, status: .created, TeamOperations.create),
        .init(API.getTeam, for: .users, TeamOperations.get),
        .init(API.changeTeam, for: .users, TeamOperations.change),
        .init(API.deleteTeam, for: .administrators, query: "new_owner", TeamOperations.remove),
        .init(API.setMember, for: .users, TeamOperations.setMember),
        .init(API.removeMember, for: .users, TeamOperations.removeMember),
        .init(API.createDrive, for: .administrators, status: .created, TeamOperations.createDrive),
        .init(API.listUsers, for: .administrators, query: "q limit cursor", UserOperations.list),
        .init(API.createUser, for: .administrators, status: .created, UserOperations.create),
        .init(
            API.importUsers, for: .administrators, maxBytes: 2 * UserImport.maxBytes,
            UserImportOperations.run),
        .init(API.changeUser, for: .administrators, UserOperations.change),
        .init(API.deleteUser, for: .administrators, query: "new_owner", UserOperations.remove),
        .init(API.inviteUser, for: .administrators, status: .created, UserOperations.invite),
        .init(API.resetTwoFactor, for: .administrators, TwoFactorOperations.reset),
        .init(API.searchDirectory, for: .allFiles, query: "q exact", DirectoryOperations.search),
        .init(API.getPolicy, for: .administrators, DirectoryOperations.getPolicy),
        .init(API.changePolicy, for: .administrators, DirectoryOperations.changePolicy),
        .init(API.getBranding, for: .administrators, BrandingOperations.get),
        .init(
            API.setBranding, for: .administrators, maxBytes: 2 * Branding.maxLogoBytes,
            BrandingOperations.set),
        .init(API.listConfig, for: .administrators, ConfigOperations.list),
        .init(API.changeConfig, for: .administrators, readsBody: true, ConfigOperations.change),
        .init(API.testConfig, for: .administrators, ConfigOperations.test),
        .init(
            API.acceptInvitation, for: .anyone, status: .created, UserOperations.acceptInvitation),
        .init(API.listAccessKeys, for: .users, AccessKeyOperations.list),
        .init(
            API.createAccessKey, for: .recentSignIn, status: .created, AccessKeyOperations.create),
        .init(API.deleteAccessKey, for: .users, AccessKeyOperations.delete),
        .init(API.listBuckets, for: .users, query: "cursor", OwnBucketOperations.list),
        .init(API.createBucket, for: .users, OwnBucketOperations.create),
        .init(API.setBucketAccess, for: .users, OwnBucketOperations.setAccess),
        .init(API.setBucketExpiry, for: .users, OwnBucketOperations.setExpiry),
        .init(API.listWebhooks, for: .users, WebhookOperations.list),
        .init(API.createWebhook, for: .recentSignIn, status: .created, WebhookOperations.create),
        .init(API.deleteWebhook, for: .users, WebhookOperations.delete),
        .init(API.enableWebhook, for: .recentSignIn, WebhookOperations.enable),
        .init(API.testWebhook, for: .users, WebhookOperations.test),
        .init(
            API.listAllWebhooks, for: .administrators, query: "limit cursor",
            WebhookOperations.listAll),
        .init(API.deleteAnyWebhook, for: .administrators, WebhookOperations.revoke),

        .init(API.getCluster, for: .administrators, ClusterOperations.get),
        .init(API.getHealth, for: .users, ClusterOperations.getHealth),
        .init(API.listPackages, for: .administrators, ClusterOperations.listPackages),
        .init(API.getSetup, for: .users, ClusterOperations.getSetup),
        .init(API.changeSetup, for: .administrators, ClusterOperations.changeSetup),
        .init(API.listEdges, ClusterOperations.listEdges),

        .init(API.listDrives, query: "owner limit cursor", DriveOperations.list),
        .init(API.changeDrive, for: .administrators, DriveOperations.change),
        .init(API.getBacklog, DriveOperations.backlog),
        .init(API.getDriveUsage, query: "days table format", UsageOperations.getDrive),
        .init(API.listLargest, query: "kind limit cursor format", UsageOperations.listLargest),
        .init(API.listLinkUsage, query: "limit cursor format", UsageOperations.listLinks),
        .init(
            API.getClusterUsage, for: .administrators, query: "days account format",
            UsageOperations.getCluster),
        .init(
            API.listAccountUsage, for: .administrators, query: "kind order limit cursor format",
            UsageOperations.listAccounts),
        .init(API.findFile, query: "path children cursor fields", FileOperations.find),
        .init(API.getFile, query: "restore_generation", lookup: .metadata, FileOperations.get),
        .init(API.moveFile, conditional: true, FileOperations.move),
        .init(API.deleteFile, conditional: true, FileOperations.delete),
        .init(API.listChildren, query: "limit cursor fields only_folders", FileOperations.children),
        .init(API.copyFile, status: .created, conditional: true, FileOperations.copy),
        .init(
            API.getThumbnail, query: "version_id size", lookup: .content, ThumbnailOperations.get),
        .init(
            API.headThumbnail, query: "version_id size", lookup: .content, ThumbnailOperations.get),
        .init(API.getPage, query: "version_id", lookup: .content, ThumbnailOperations.getPage),
        .init(
            API.getEncoding, query: "version_id encoding", lookup: .content,
            ContentOperations.getEncoding),
        .init(API.openText, ContentOperations.openText),
        .init(
            API.saveText, query: "size text_size state_size sha256 save_id keep encoding",
            conditional: true, readsBody: true, compressed: true, ContentOperations.saveText),
        .init(API.getReplacedSave, VersionOperations.findReplaced),
        .init(
            API.getSums, query: "version_id offset length piece_size", lookup: .content,
            SumOperations.get),
        .init(
            API.listVersions, query: "restore_generation limit cursor", lookup: .metadata,
            VersionOperations.list),
        .init(API.deleteVersions, VersionOperations.delete),
        .init(API.deleteVersion, VersionOperations.delete),
        .init(API.restoreVersion, conditional: true, VersionOperations.restore),
        .init(
            API.previewRewind, for: .allFiles, query: "to limit cursor", RewindOperations.preview),
        .init(API.rewind, for: .allFiles, status: .accepted, RewindOperations.start),
        .init(API.getRewindActivity, for: .allFiles, RewindOperations.activity),
        .init(API.openRelay, RelayOperations.open),
        .init(API.listLocks, lookup: .metadata, LockOperations.list),
        .init(API.deleteLock, LockOperations.delete),
        .init(API.createFence, FenceOperations.create),
        .init(API.createFolder, status: .created, FileOperations.createFolder),
        .init(API.batch, readsBody: true, compressed: true, BatchOperations.run),
        .init(API.fetch, readsBody: true, FetchOperations.run),
        .init(API.createDownloadURLs, maxBytes: 1 << 20, DownloadURLOperations.create),
        .init(API.getArchive, query: "format only", ArchiveOperations.get),
        .init(API.headArchive, query: "format only", ArchiveOperations.get),
        .init(
            API.getContent, query: "download version_id version", lookup: .content,
            ContentOperations.get),
        .init(
            API.headContent, query: "download version_id version", lookup: .content,
            ContentOperations.get),
        .init(
            API.putContent,
            query: "parents modified_at executable owner_only compression encoding untrusted"
                + " conflict_of",
            conditional: true, readsBody: true, compressed: true, ContentOperations.put),
        .init(API.listUploads, query: "drive limit cursor", UploadOperations.list),
        .init(
            API.createUpload, status: .created, conditional: true,
            maxBytes: UploadOperations.maxBodyBytes, UploadOperations.create),
        .init(API.getUpload, UploadOperations.get),
        .init(API.cancelUpload, UploadOperations.cancel),
        .init(
            API.putPart, query: "sha256 offset length complete", readsBody: true, compressed: true,
            UploadOperations.putPart),
        .init(API.completeUpload, UploadOperations.complete),
        .init(API.listJobs, for: .allFiles, JobOperations.list),
        .init(API.getJob, for: .allFiles, JobOperations.get),
        FilesRoute(
            API.createJob, for: .allFiles, status: .accepted, maxBytes: 256 << 10,
            JobOperations.create
        ).needing(.release04),
        FilesRoute(API.cancelJob, for: .allFiles, JobOperations.cancel).needing(.release04),
        .init(API.listAudit, query: "drive about limit cursor", AuditOperations.list),
        .init(API.listTrash, query: "drive limit cursor", TrashOperations.list),
        .init(API.emptyTrash, query: "drive", TrashOperations.empty),
        .init(API.restoreFile, TrashOperations.restore),
        .init(API.purgeFile, TrashOperations.purge),
        .init(
            API.listTree,
            query: "limit cursor fields digest snapshot placeholders restore_generation",
            TreeOperations.list),
        .init(
            API.listChanges,
            query: "folder since seen wait limit fields locks ancestors snapshot placeholders "
                + "restore_generation", ChangeOperations.list),
        .init(API.waitForChanges, query: "since wait account folder", NotificationOperations.wait),
        .init(
            API.search, query: "q content type order after before folder limit cursor",
            SearchOperations.search),
        .init(
            API.listPhotos, for: .allFiles, query: "after before utc_offset limit cursor",
            PhotoOperations.list),
        .init(
            API.countPhotos, for: .allFiles, query: "after before utc_offset",
            PhotoOperations.countByMonth),
        .init(API.countLocations, PhotoOperations.countLocations),
        .init(API.listPhotoFolders, for: .allFiles, PhotoOperations.listFolders),
        .init(API.setPhotoFolders, for: .allFiles, PhotoOperations.setFolders),
        FilesRoute(
            API.listSharedCopies, for: .users, query: "limit cursor", PhotoOperations.listCopies
        ).needing(.release04),
        FilesRoute(API.recordSharedCopy, for: .users, PhotoOperations.recordCopy)
            .needing(.release04),
        .init(API.listFavorites, for: .allFiles, FavoriteOperations.list),
        .init(API.addFavorite, for: .allFiles, FavoriteOperations.add),
        .init(API.removeFavorite, for: .allFiles, FavoriteOperations.remove),
        .init(API.listActivity, lookup: .metadata, AuditOperations.listActivity),

        .init(
            API.explainAccess, for: .users, query: AccessQuestion.parameters,
            GrantOperations.explain),
        .init(API.listAccess, lookup: .metadata, GrantOperations.listAccess),
        .init(API.listGrants, query: "cursor", lookup: .metadata, GrantOperations.list),
        .init(API.setGrant, status: .created, lookup: .sharing, GrantOperations.set),
        .init(API.deleteGrant, GrantOperations.delete),
        .init(API.listLinks, lookup: .metadata, ShareLinkOperations.list),
        .init(API.listNestedLinks, ShareLinkOperations.listNested),
        .init(API.createLink, status: .created, lookup: .sharing, ShareLinkOperations.create),
        .init(API.changeLink, ShareLinkOperations.change),
        .init(API.deleteLink, ShareLinkOperations.delete),
        .init(API.revealLink, ShareLinkOperations.reveal),
        .init(API.mailLink, for: .users, ShareLinkOperations.mail),
        .init(API.getRules, LinkListOperations.rules),
        .init(API.listOwnLinks, for: .users, query: "limit cursor", LinkListOperations.listOwn),
        .init(API.revokeOwnLink, for: .users, LinkListOperations.revokeOwn),
        .init(
            API.listAllLinks, for: .administrators, query: "user limit cursor",
            LinkListOperations.listAll),
        .init(API.revokeAnyLink, for: .administrators, LinkListOperations.revokeAny),
        .init(
            API.listFindings, for: .administrators, query: "verdict limit cursor",
            ScanOperations.listFindings),
        .init(API.releaseFinding, for: .administrators, ScanOperations.release),
        .init(API.rescan, for: .administrators, ScanOperations.rescan),
        .init(API.listMounts, query: "folder", MountOperations.list),
        .init(API.listSharedWithMe, query: "limit cursor", ShareOperations.withMe),
        .init(API.answerShare, for: .allFiles, ShareOperations.answer),
        .init(API.listSharedByMe, for: .allFiles, query: "limit cursor", ShareOperations.byMe),
        .init(API.listNotifications, for: .users, InboxOperations.list),
        .init(API.markRead, for: .users, InboxOperations.markRead),
    ]
}

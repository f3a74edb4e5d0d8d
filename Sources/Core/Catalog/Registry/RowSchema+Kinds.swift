import OrderedStorage
import Primitives
import Wire

/// The list of all tables in the catalog.
///
/// A new table must be added here, because a command that writes a row of an unlisted table is
/// rolled back.
extension RowSchema: TableRegistry {
    package static let kinds: [RowKind] = [
        // Groups.
        Tables.applied.kind, Tables.configuration.kind, Tables.clock.kind, Tables.masterKeys.kind,
        Tables.repairLedger.kind, Tables.backupHold.kind, Tables.streamCount.kind,
        Tables.streams.kind, Tables.streamsByLastUse.kind, Tables.results.kind, Tables.slots.kind,
        Tables.slotImports.kind, Tables.slotDrops.kind, Tables.ownedSlots.kind,
        Tables.expiries.kind, Tables.cluster.kind, Tables.layout.kind, Tables.groupTable.kind,
        Tables.versionTable.kind, Tables.maxNodeID.kind, Tables.nodesVersion.kind,
        Tables.nodes.kind, Tables.enrollments.kind, Tables.urlKeys.kind, Tables.backupStatus.kind,
        Tables.restore.kind, Tables.formerLayout.kind, Tables.acme.kind, Tables.coverage.kind,
        Tables.indexBuild.kind, Tables.globalIndex.kind, Tables.indexNotices.kind,
        Tables.groupVersion.kind,
        // Objects.
        Tables.buckets.kind, Tables.bucketsByOwner.kind, Tables.bucketTags.kind, Tables.usages.kind,
        Tables.charges.kind, Tables.revokedURLs.kind, Tables.lifecycleScans.kind,
        Tables.objectExpiries.kind, Tables.eventQueues.kind, Tables.events.kind, Tables.heads.kind,
        Tables.versions.kind, Tables.nullVersions.kind, Tables.manifests.kind, Tables.parts.kind,
        Tables.manifestReferences.kind, Tables.unreferenced.kind, Tables.unreferencedByAge.kind,
        Tables.uploads.kind, Tables.uploadProgress.kind, Tables.uploadsByAge.kind,
        Tables.listedUploads.kind, Tables.completedUploads.kind,
        Tables.chunks.kind, Tables.chunkQueues.kind, Tables.deletions.kind,
        Tables.pendingCopies.kind, Tables.chunksByMAC.kind, Tables.queuedAudit.kind,
        Tables.auditBacklogs.kind, Tables.auditBacklogsByDrive.kind,
        // Drives.
        Tables.editing.kind, Tables.replacedSaves.kind, Tables.retainedSaves.kind,
        Tables.unscannedSaves.kind, Tables.subfolders.kind,
        Tables.drives.kind, Tables.items.kind, Tables.itemLocations.kind, Tables.spellings.kind,
        Tables.filesByContent.kind, Tables.thumbnails.kind, Tables.itemChanges.kind,
        Tables.tombstones.kind, Tables.fileVersions.kind, Tables.trash.kind, Tables.history.kind,
        Tables.historyIDs.kind, Tables.changeTimes.kind, Tables.audit.kind, Tables.locks.kind,
        Tables.fences.kind, Tables.fileUploads.kind, Tables.receipts.kind, Tables.grants.kind,
        Tables.shareNotices.kind, Tables.links.kind, Tables.linksByItem.kind, Tables.claims.kind,
        Tables.uploadsByBasis.kind, Tables.workCursors.kind, Tables.activeWork.kind,
        Tables.workTasks.kind, Tables.readyTasks.kind, Tables.webhooks.kind,
        Tables.webhookMessages.kind, Tables.idleWebhooks.kind, Tables.dueWebhooks.kind,
        Tables.linksByCreator.kind, Tables.filesByFingerprint.kind,
        Tables.uploadsByFingerprint.kind, Tables.partIDs.kind, Tables.derived.kind,
        Tables.textsByAge.kind, Tables.announcedParts.kind,
        Tables.scans.kind, Tables.findings.kind,
        Tables.cancellations.kind, Tables.sharesByFingerprint.kind,
        Tables.sharedCopies.kind, Tables.sharedCopySweeps.kind, Tables.changeRuns.kind,
        // Usage.
        Tables.itemsBySize.kind, Tables.usageSamples.kind, Tables.usageDays.kind,
        Tables.usageTotals.kind, Tables.accountUsages.kind, Tables.accountsByUsage.kind,
        // Mail.
        Tables.outbox.kind, Tables.mailCounts.kind, Tables.mailTokens.kind,
        // Users.
        Tables.branding.kind, Tables.configSections.kind,
        Tables.users.kind, Tables.teams.kind, Tables.accountPolicy.kind, Tables.emailClaims.kind,
        Tables.identityClaims.kind, Tables.identitiesBySession.kind,
        Tables.accessKeys.kind, Tables.twoFactors.kind, Tables.userSessions.kind,
        Tables.sessionsByUser.kind, Tables.loginApprovals.kind, Tables.shares.kind,
        Tables.mounts.kind, Tables.favorites.kind, Tables.jobs.kind, Tables.inboxes.kind,
        Tables.notifications.kind, Tables.sharesBySender.kind,
    ]

    /// Returns the table of a key outside the `rows` family, where no first byte names it.
    ///
    /// A manifest and its parts share a family. Both keys begin with the bucket and the manifest's
    /// ID, and only a part's key goes on after that.
    static func kind(ofUnprefixed key: [UInt8], in family: Family) throws(FormatError) -> RowKind {
        if family.index == CatalogFamilies.heads.index { return Tables.heads.kind }
        var reader = KeyReader(key)
        let part = try Key3<InBucket, ManifestID, TrailingBytes>.read(from: &reader).2
        return part.isEmpty ? Tables.manifests.kind : Tables.parts.kind
    }
}

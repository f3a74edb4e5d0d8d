import Primitives
import Wire

/// The registry of all command types that a leader evaluates.
public enum CommandTable {
    public static let commands: [any Command.Type] = [
        // Any group.
        OpenCommandStream.self,
        SetWrappingKey.self,
        RewrapSecrets.self,
        PinView.self,

        // Buckets and signed URLs.
        CreateBucket.self,
        CreateInitialBucket.self,
        DeleteBucket.self,
        TransferBucket.self,
        ConfigureBucket.self,
        SetBucketTags.self,
        SetBucketLimit.self,
        ChargeBucket.self,
        ReserveQuota.self,
        RaiseBucketLimit.self,
        EndReservations.self,
        RevokeSignedURL.self,
        RaiseURLEpoch.self,

        // Objects.
        PutObject.self,
        CopyObject.self,
        DeleteObject.self,
        DeleteVersion.self,
        ChangeObject.self,

        // Uploads and manifests.
        OpenUpload.self,
        PutPart.self,
        CompleteUpload.self,
        AbortUpload.self,
        SweepManifest.self,

        // Chunks.
        MarkChunksForDeletion.self,
        AuthorizeDeletions.self,
        ConfirmDeletions.self,
        ForgetChunks.self,
        CorrectReferences.self,
        FollowLayout.self,
        PlaceChunks.self,
        ConfirmCopies.self,
        ReportBadCopy.self,

        // Slots.
        AdoptSlots.self,
        ReleaseSlots.self,
        RetainSlots.self,
        ClearImport.self,
        ImportRows.self,
        DropRows.self,
        ExpireRows.self,

        // Restoring a backup.
        RecordRestore.self,
        VacateSlots.self,
        AdjustClock.self,

        // Users.
        CreateUser.self,
        ChangeUser.self,
        ClaimEmail.self,
        ChangeAccountPolicy.self,
        SetBranding.self,
        ChangeConfig.self,
        InviteUser.self,
        AcceptInvitation.self,
        SetPassword.self,
        ReplacePassword.self,
        RemoveUser.self,
        CreateUserSession.self,
        ApproveLogin.self,
        ClaimUserSession.self,
        RevokeUserSession.self,
        DeriveUserSession.self,
        TouchUserSession.self,
        SetTwoFactor.self,
        CreateTeam.self,
        RenameTeam.self,
        AllowMemberLinks.self,
        SetTeamMember.self,
        SetMembership.self,
        RemoveTeam.self,
        RecordJob.self,
        CancelJob.self,
        RemoveCopy.self,
        RecordSharedCopy.self,

        // The global index.
        PreregisterEntries.self,
        RecordIndexNotices.self,
        ConfirmIndexNotices.self,
        SetIndexBuild.self,
        SetGroupVersion.self,

        // Mail.
        QueueMail.self,
        RequestPasswordReset.self,
        IssueMailToken.self,
        RemoveMail.self,

        // Single sign-on.
        ClaimIdentity.self,
        LinkIdentity.self,
        UnlinkIdentity.self,
        CreateIdentitySession.self,
        RevokeIdentitySessions.self,
        ReviewIdentity.self,

        // Drives.
        PutFile.self,
        PutFiles.self,
        SaveText.self,
        AdmitVisitor.self,
        CreateFolder.self,
        SetProperties.self,
        ChangeFavorites.self,
        SetFileMetadata.self,
        MoveItem.self,
        RearrangeItems.self,
        ChangeItems.self,
        CopyFile.self,
        DeleteItem.self,
        PurgeItem.self,
        EmptyTrash.self,
        DeleteFileVersions.self,
        SetQuota.self,
        CreateDrive.self,
        TransferDrive.self,
        OpenFileUpload.self,
        KeepParts.self,
        CompleteFileUpload.self,
        RecordAudit.self,
        DeliverAudit.self,
        ConfirmAudit.self,
        StoreThumbnail.self,
        StoreDerived.self,
        CoverDrive.self,
        CoverNewDrives.self,
        MigrateDrive.self,
        RecordScan.self,
        RequestRescan.self,
        ReleaseFinding.self,
        AdvanceWork.self,
        ReportWork.self,
        RecordFileHash.self,
        RecordChunkIDs.self,
        RecordCancellation.self,
        FenceWriter.self,
        MarkDrivesRestored.self,
        ExtendAllowance.self,
        SetRetention.self,

        // Webhooks.
        CreateWebhook.self,
        ChangeWebhook.self,
        AdvanceWebhook.self,
        RecordUploadVolume.self,
        RecordWebhookDelivery.self,
        RemoveEvents.self,

        // Usage.
        SampleDrives.self,
        RecordUsageSamples.self,
        RecordTraffic.self,

        // Locks.
        LockItem.self,
        UnlockItem.self,
        RevokeClaims.self,

        // Sharing.
        SetGrant.self,
        ConfirmNotice.self,
        RecordShare.self,
        AnswerShare.self,
        RecordNotification.self,
        ConfirmNotification.self,
        MarkNotificationsRead.self,
        SetMounts.self,
        CreateShareLink.self,
        DeleteShareLink.self,
        RevokeNestedShareLinks.self,
        CountDownload.self,
        ChangeShareLink.self,
        RevokeShareLink.self,

        // Backups.
        SetBackupHold.self,
        RecordBackup.self,

        // Access keys.
        CreateAccessKey.self,
        DeleteAccessKey.self,
        DeleteOwnAccessKey.self,
        SetAccessKeyState.self,
        ReplaceAccessSecret.self,

        // The system group.
        Bootstrap.self,
        FinishBootstrap.self,
        RegisterNode.self,
        UpdateNodes.self,
        CreateJoinToken.self,
        EnrollNode.self,
        AdmitNode.self,
        SetEdgePorts.self,
        SetNodeAddress.self,
        SetNodeVersion.self,
        RaiseClusterVersion.self,
        SetLayout.self,
        SetGroupTable.self,
        MoveSlots.self,
        AdvanceSlotMove.self,
        AddURLKey.self,
        RemoveURLKey.self,
        RetireMasterKey.self,
        SetACMEState.self,
    ]

    /// The commands that overtake others, a few per tenant: those that can revoke access, and the
    /// one for which all of an edge's commands wait.
    public static let urgentTags = Set(
        [
            RevokeSignedURL.rules, RaiseURLEpoch.rules, ConfigureBucket.rules, ChangeObject.rules,
            ChangeUser.rules, InviteUser.rules,
            AcceptInvitation.rules, SetPassword.rules, SetTwoFactor.rules, RemoveUser.rules,
            RevokeUserSession.rules, CancelJob.rules, SetTeamMember.rules, SetMembership.rules,
            RemoveTeam.rules,
            AllowMemberLinks.rules, ChangeWebhook.rules,
            RevokeShareLink.rules, ChangeConfig.rules,
            UnlinkIdentity.rules, RevokeIdentitySessions.rules,
            SetGrant.rules, DeleteShareLink.rules, ChangeShareLink.rules,
            RevokeNestedShareLinks.rules, DeleteAccessKey.rules, DeleteOwnAccessKey.rules,
            SetAccessKeyState.rules, RevokeClaims.rules, FenceWriter.rules, OpenCommandStream.rules,
        ].map(\.tag))

    /// Returns the command types whose rules name this proposer.
    public static func commands(proposedBy proposer: CommandProposer) -> [any Command.Type] {
        Self.commands.filter { $0.rules.proposer == proposer }
    }

    /// Returns the command type with this tag, or `nil` if this release has none.
    static func type(of tag: UInt16) -> (any Command.Type)? { Self.types[tag] }

    private static let types: [UInt16: any Command.Type] = {
        var types: [UInt16: any Command.Type] = [:]
        for type in Self.commands {
            let tag = type.rules.tag
            invariant(tag != 0 && types[tag] == nil, "tag \(tag) is zero or not unique")
            types[tag] = type
        }
        return types
    }()
}

extension AnyCommand: WireMessage {
    public func encode(into writer: inout ByteWriter) {
        CommandTag.write(self.rules.tag, into: &writer)
        self.command.encode(into: &writer)
    }

    public func measure(into tally: inout WireTally) {
        let tag = self.rules.tag
        tally.add(bytes: CommandTag.sizeBytes(of: tag))
        tally.require(CommandTable.type(of: tag) != nil)
        self.command.measure(into: &tally)
    }

    public init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        guard let type = CommandTable.type(of: try CommandTag.read(from: &reader)) else {
            throw .invalid(field: "operation", offset: at)
        }
        self.init(try type.init(from: &reader))
    }
}

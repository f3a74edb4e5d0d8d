import Catalog
import TestSupport
import Testing

/// Promise P8: a leader with full disks rejects exactly the commands that grow.
@Suite struct FullClusterTests {
    /// Commands that sign in, lower or revoke access, or that reading needs afterwards.
    private static let accessCommands: Set = [
        "CreateUserSession", "TouchUserSession", "OpenCommandStream", "SetMounts", "CountDownload",
        "SetGrant", "RecordShare", "ConfirmNotice", "AnswerShare", "ChangeShareLink",
        "SetMembership", "SetTeamMember", "AllowMemberLinks", "ChangeUser", "SetPassword",
        "InviteUser",
        "AcceptInvitation", "SetTwoFactor", "SetAccessKeyState", "RaiseURLEpoch",
        "TransferDrive", "ApproveLogin", "ClaimUserSession", "SetEdgePorts", "SetNodeAddress",
        "RecordNotification", "ConfirmNotification", "MarkNotificationsRead",
        "DeliverAudit", "ConfirmAudit", "PreregisterEntries", "RecordIndexNotices",
        "TransferBucket", "FenceWriter", "RequestPasswordReset", "IssueMailToken",
        "ClaimIdentity", "CreateIdentitySession", "ReviewIdentity", "UnlinkIdentity",
    ]
    private static let removingVerbs = [
        "Delete", "Remove", "Revoke", "Purge", "Empty", "Abort", "Expire", "Unlock",
    ]

    @Test func `no command that signs in, deletes or removes access grows`() throws {
        var seen: Set<String> = []
        for operation in try CatalogFormatTests.operations() {
            let name = "\(type(of: operation.command))"
            seen.insert(name)
            if Self.accessCommands.contains(name)
                || Self.removingVerbs.contains(where: { name.hasPrefix($0) })
            {
                #expect(!operation.grows, "\(name)")
            }
        }
        expectEqual(Self.accessCommands.subtracting(seen), [])
    }
}

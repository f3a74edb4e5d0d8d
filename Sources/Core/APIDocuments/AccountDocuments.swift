import Primitives

/// A user's profile and permissions.
@Memberwise package struct UserDocument: APIDocument {
    package let username: String
    package let displayName: String
    package let email: String
    package let emailConfirmed: Bool
    package let administrator: Bool
    package let disabled: Bool
    package let mayCreateBuckets: Bool
    package let createdAt: String
}

/// The signed-in user, with their drive unless the session is limited to a part of it.
@Memberwise package struct AccountDocument: APIDocument {
    @Flattened package var user: UserDocument
    package let needsTwoFactor: Bool
    package let drive: DriveDocument?
}

/// A user as administrators see them.
@Memberwise package struct ManagedUserDocument: ListedDocument {
    package static let listName = "users"
    @Flattened package var user: UserDocument
    package let twoFactor: Bool
    package let usedBytes: UInt64
    package let quotaBytes: UInt64?
    package let lastSignInAt: String?
}

/// A new user, who has an invitation unless they were given a password.
@Memberwise package struct NewUserDocument: APIDocument {
    package let username: String
    package let invitation: InvitationDocument?
}

/// The secret with which a user sets their password.
@Memberwise package struct InvitationDocument: APIDocument {
    package let token: String
    package let path: String
    package let lifetimeSeconds: Int
}

/// A device that is signed in.
@Memberwise package struct SessionDocument: ListedDocument {
    package static let listName = "sessions"
    package let id: String
    package let label: String
    package let createdAt: String
    package let expiresAt: String
    package let lastUsedAt: String
    package let scope: Scope?
    package let current: Bool

    @Memberwise package struct Scope: APIDocument {
        package let role: String
        package let folder: String?
    }
}

/// A new session and its token.
@Memberwise package struct NewSessionDocument: APIDocument {
    package let token: String
    package let id: String
    package let user: Owner

    @Memberwise package struct Owner: APIDocument {
        package let username: String
    }
}

/// The state of a user's two-factor authentication.
@Memberwise package struct TwoFactorDocument: APIDocument {
    package let enabled: Bool
    package let required: Bool
}

/// A proposed secret, as text and as a URL for a QR code.
@Memberwise package struct TwoFactorSecretDocument: APIDocument {
    package let secret: String
    package let url: String
}

/// The codes that each replace a two-factor code once.
@Memberwise package struct RecoveryCodesDocument: APIDocument {
    package let recoveryCodes: [String]
}

/// An access key for S3.
@Memberwise package struct AccessKeyDocument: ListedDocument {
    package static let listName = "access_keys"
    package let id: String
    package let active: Bool
}

/// A new access key and its secret.
@Memberwise package struct NewAccessKeyDocument: APIDocument {
    package let id: String
    package let secret: String
}

/// A team and its members.
@Memberwise package struct TeamDocument: ListedDocument {
    package static let listName = "teams"
    package let name: String
    package let displayName: String
    package let createdAt: String
    package let members: [Member]

    @Memberwise package struct Member: APIDocument {
        package let username: String
        package let displayName: String
        package let role: String
    }
}

/// The name of a new team or drive.
@Memberwise package struct NameDocument: APIDocument {
    package let name: String
}

/// A user or team to share with.
@Memberwise package struct DirectoryEntryDocument: ListedDocument {
    package static let listName = "results"
    package let kind: String
    package let name: String
    package let displayName: String
    package let email: String
    package let exact: Bool
}

/// The rules for all accounts.
@Memberwise package struct PolicyDocument: APIDocument {
    package let directory: Bool
    package let requireTwoFactor: Bool
}

import Primitives

/// A user's profile and permissions.
@Memberwise public struct UserDocument: APIDocument {
    public let username: String
    public let displayName: String
    public let email: String
    public let emailConfirmed: Bool
    public let administrator: Bool
    public let disabled: Bool
    public let mayCreateBuckets: Bool
    public let createdAt: String
    public let sso: Bool
    public let mayHavePassword: Bool
    public let suspended: Bool
}

/// The ways to sign in, and whether the request's session has done so recently.
@Memberwise public struct SignOnDocument: APIDocument {
    public let provider: String?
    public let passwords: Bool
    public let recentSignIn: Bool
}

/// The page of the identity provider at which a browser signs in.
@Memberwise public struct AuthorizationDocument: APIDocument {
    public let url: String
}

/// The signed-in user, with their drive unless the session is limited to a part of it.
@Memberwise public struct AccountDocument: APIDocument {
    @Flattened public var user: UserDocument
    public let needsTwoFactor: Bool
    public let drive: DriveDocument?
}

/// A user as administrators see them.
@Memberwise public struct ManagedUserDocument: APIDocument {
    @Flattened public var user: UserDocument
    public let twoFactor: Bool
    public let usedBytes: UInt64
    public let quotaBytes: UInt64?
    public let lastSignInAt: String?
}

/// A page of all users, or the first of those that match a search.
@Memberwise public struct UsersDocument: PagedDocument {
    public let users: [ManagedUserDocument]
    public let nextCursor: String?
    /// Whether more users may match the search.
    public let truncated: Bool
}

/// A new user, who has an invitation unless they were given a password.
@Memberwise public struct NewUserDocument: APIDocument {
    public let username: String
    public let invitation: InvitationDocument?
}

/// The result for each row of a CSV file of users.
@Memberwise public struct UserImportDocument: APIDocument {
    public let rows: [Row]

    @Memberwise public struct Row: APIDocument {
        public let row: Int
        public let username: String
        public let status: String
        public let detail: String?
        public let invitationPath: String?
    }
}

/// The secret with which a user sets their password.
@Memberwise public struct InvitationDocument: APIDocument {
    public let token: String
    public let path: String
    public let lifetimeSeconds: Int
    public let mailedTo: String?
}

/// Whether the server sends email, and which the user wants.
@Memberwise public struct MailPreferencesDocument: APIDocument {
    public let available: Bool
    public let shares: Bool
    public let files: Bool
    public let signIns: Bool
    public let health: Bool
}

/// A device that is signed in.
@Memberwise public struct SessionDocument: ListedDocument {
    public static let listName = "sessions"
    public let id: String
    public let label: String
    public let createdAt: String
    public let expiresAt: String
    public let lastUsedAt: String
    public let scope: Scope?
    public let current: Bool

    @Memberwise public struct Scope: APIDocument {
        public let role: String
        public let folder: String?
    }
}

/// A new session and its token.
@Memberwise public struct NewSessionDocument: APIDocument {
    public let token: String
    public let id: String
    public let user: Owner

    @Memberwise public struct Owner: APIDocument {
        public let username: String
    }
}

/// The state of a user's two-factor authentication.
@Memberwise public struct TwoFactorDocument: APIDocument {
    public let enabled: Bool
    public let required: Bool
}

/// A proposed secret, as text and as a URL for a QR code.
@Memberwise public struct TwoFactorSecretDocument: APIDocument {
    public let secret: String
    public let url: String
}

/// The codes that each replace a two-factor code once.
@Memberwise public struct RecoveryCodesDocument: APIDocument {
    public let recoveryCodes: [String]
}

/// An access key for S3.
@Memberwise public struct AccessKeyDocument: ListedDocument {
    public static let listName = "access_keys"
    public let id: String
    public let active: Bool
    public let bucket: String?
    public let prefix: String?
    public let access: String?
    public let expiresAt: String?
    public let expired: Bool
}

/// A new access key and its secret.
@Memberwise public struct NewAccessKeyDocument: APIDocument {
    public let id: String
    public let secret: String
}

/// A team and its members.
@Memberwise public struct TeamDocument: ListedDocument {
    public static let listName = "teams"
    public let name: String
    public let displayName: String
    public let createdAt: String
    public let members: [Member]

    @Memberwise public struct Member: APIDocument {
        public let username: String
        public let displayName: String
        public let role: String
    }
}

/// The name of a new team or drive.
@Memberwise public struct NameDocument: APIDocument {
    public let name: String
}

/// The users and teams that match a text. If it is `truncated`, more may match.
@Memberwise public struct DirectoryDocument: APIDocument {
    public let results: [DirectoryEntryDocument]
    public let truncated: Bool
}

/// A user or team to share with.
@Memberwise public struct DirectoryEntryDocument: APIDocument {
    public let kind: String
    public let name: String
    public let displayName: String
    public let email: String
    public let exact: Bool
}

/// The rules for all accounts.
@Memberwise public struct PolicyDocument: APIDocument {
    public let directory: Bool
    public let requireTwoFactor: Bool
}

/// The organization's name, its color as `#rrggbb`, and its logo in Base64. Each may be empty.
@Memberwise public struct BrandingDocument: APIDocument {
    public let name: String
    public let color: String
    public let logo: String
}

import Primitives

/// Requests about sessions, users, teams, buckets and the cluster.
extension Requests {
    /// `POST /v1/sessions`.
    @Memberwise public struct SignIn: RequestDocument {
        public let username: String
        public let password: String
        public var code: String?
        public var label: String?
        public var scope: Scope?
    }

    /// `POST /v1/me/file-sessions`.
    @Memberwise public struct FileSession: RequestDocument {
        public var label: String?
        public var scope: Scope?
    }

    /// The limits of a session.
    @Memberwise public struct Scope: RequestDocument {
        public var role: String?
        public var folder: String?
    }

    /// `POST /v1/me/reauthenticate`.
    @Memberwise public struct Reauthentication: RequestDocument {
        public let password: String
        public var code: String?
    }

    /// `POST /v1/sso/sign-ins`.
    @Memberwise public struct SignOn: RequestDocument {
        public var label: String?
        public var route: String?
        public var username: String?
        public var invitation: String?
    }

    /// `POST /v1/me/sso`.
    @Memberwise public struct SignOnConfirmation: RequestDocument {
        public var route: String?
    }

    /// `PATCH /v1/me`.
    @Memberwise public struct Profile: RequestDocument {
        public var displayName: String?
        public var email: String?
    }

    /// `PUT /v1/me/password`.
    @Memberwise public struct PasswordChange: RequestDocument {
        public let password: String
        public let currentPassword: String
        public var code: String?
    }

    /// `PATCH /v1/me/mail`.
    @Memberwise public struct MailPreferences: RequestDocument {
        public var shares: Bool?
        public var files: Bool?
        public var signIns: Bool?
        public var health: Bool?
    }

    /// `PUT /v1/me/email-confirmation`.
    @Memberwise public struct EmailConfirmation: RequestDocument {
        public let token: String
    }

    /// `PUT /v1/me/two-factor`.
    @Memberwise public struct TwoFactor: RequestDocument {
        public let secret: String
        public let code: String
    }

    /// `POST /v1/password-reset`.
    @Memberwise public struct ForgottenPassword: RequestDocument {
        public let username: String
    }

    /// `PUT /v1/password-reset`.
    @Memberwise public struct PasswordReset: RequestDocument {
        public let username: String
        public let token: String
        public let password: String
    }

    /// `POST /v1/invitations`.
    @Memberwise public struct Invitation: RequestDocument {
        public let username: String
        public let token: String
        public let password: String
        public var label: String?
    }

    /// `POST /v1/users`.
    @Memberwise public struct NewUser: RequestDocument {
        public let username: String
        public var password: String?
        public var displayName: String?
        public var email: String?
        public var administrator: Bool?
        public var mayCreateBuckets: Bool?
        public var quotaBytes: UInt64?
    }

    /// `PATCH /v1/users/{name}`.
    @Memberwise public struct UserChange: RequestDocument {
        public var displayName: String?
        public var email: String?
        public var administrator: Bool?
        public var disabled: Bool?
        public var mayCreateBuckets: Bool?
        public var quotaBytes: UInt64??
    }

    /// `POST /v1/user-imports`.
    @Memberwise public struct UserImport: RequestDocument {
        public let csv: String
        public var dryRun: Bool?
    }

    /// `POST /v1/teams`.
    @Memberwise public struct NewTeam: RequestDocument {
        public let name: String
        public var displayName: String?
        public var quotaBytes: UInt64?
    }

    /// `PATCH /v1/teams/{name}`.
    @Memberwise public struct TeamChange: RequestDocument {
        public var displayName: String?
        public var memberLinks: Bool?
    }

    /// `PUT /v1/teams/{name}/members/{username}`.
    @Memberwise public struct Membership: RequestDocument {
        public var role: String?
    }

    /// `POST /v1/teams/{name}/drives`.
    @Memberwise public struct NewDrive: RequestDocument {
        public let name: String
        public var quotaBytes: UInt64?
    }

    /// `PATCH /v1/drives/{name}`.
    @Memberwise public struct DriveChange: RequestDocument {
        public var quotaBytes: UInt64??
    }

    /// `POST /v1/access-keys`. A null `bucket` is refused, so that a bug never lifts a restriction.
    @Memberwise public struct NewAccessKey: RequestDocument {
        public static let isOptional = true
        public var bucket: String??
        public var prefix: String?
        public var access: String?
        public var lifetimeSeconds: UInt64?
    }

    /// `POST /v1/buckets`.
    @Memberwise public struct NewBucket: RequestDocument {
        public let name: String
    }

    /// `PUT /v1/buckets/{name}/access`.
    @Memberwise public struct BucketAccess: RequestDocument {
        public let `public`: Bool
    }

    /// `PUT /v1/buckets/{name}/expiry`.
    @Memberwise public struct BucketExpiry: RequestDocument {
        public var days: UInt64??
        public var prefix: String?
    }

    /// `POST /v1/webhooks`.
    @Memberwise public struct NewWebhook: RequestDocument {
        public let folderID: String
        public let url: String
    }

    /// `PATCH /v1/policy`.
    @Memberwise public struct Policy: RequestDocument {
        public var directory: Bool?
        public var requireTwoFactor: Bool?
    }

    /// `PUT /v1/branding`.
    @Memberwise public struct Branding: RequestDocument {
        public var name: String?
        public var color: String?
        public var logo: String?
    }

    /// `POST /v1/config/{section}/test`.
    @Memberwise public struct ConfigTest: RequestDocument {
        public var input: String?
    }

    /// `PATCH /v1/cluster/setup`.
    @Memberwise public struct Setup: RequestDocument {
        public let savedMasterKey: String
    }
}

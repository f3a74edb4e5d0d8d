import Catalog
import Cryptography
import DriveAccess
import Formats
import IORuntime
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Testing

/// A way to end access, and the requests of a `RevocationAccount` that it must stop.
///
/// Each changes one thing where it can. With two changes, the invalidation of one would hide that a
/// lease ignores the other.
enum Revocation: CaseIterable, Sendable {
    case disableUser, deleteUser, resetPassword, changePassword, enableTwoFactor
    /// The user hasn't signed in at the identity provider for too long.
    case suspendUser
    case endSessions, deleteAccessKeys, deleteLinks, revokeAllURLs, removeSigner
    /// The five above, one after the other.
    case revokeCredentials
    /// The bucket's download URL and the CloudFront policy are each put on its revocation list.
    case revokeOneURL
    /// Every link gets a new password, or its first.
    case changeLinkPasswords
    case revokeShare, leaveTeam, forbidMemberLinks
    /// An administrator tightens the rules for links.
    case forbidLinks, requireLinkPasswords
    /// The policy of the user's bucket denies everything.
    case denyByPolicy
    case removePolicy, makeACLPrivate, blockPublicAccess
    /// All files in `docs` and all objects are deleted, or `docs` itself.
    case deleteFiles, deleteFolder
    /// `big`, or the image's folder `deep`, is moved out of `docs`.
    case moveFile, moveFolder
    /// Only time passes: for the share, or for the session, links, URLs and scoped key.
    case expireShare, expireCredentials
    /// The cluster's key for signed URLs is removed. It comes last, because that can't be undone.
    case removeURLKey

    static let newPassword = "battery staple"

    private static let individual: [Revocation] = [
        .removeSigner, .revokeAllURLs, .deleteAccessKeys, .deleteLinks, .endSessions,
    ]
    private static let expiringURLs: [RevocationProbe.Credential] = [
        .presignedV4, .presignedV2, .unboundURL, .bucketURL,
    ]

    /// Whether a new request must be refused. All others must still be served.
    func stops(_ probe: RevocationProbe) -> Bool {
        let kind = probe.credential
        switch self {
        case .disableUser, .deleteUser, .suspendUser: return true
        case .resetPassword, .changePassword:
            return !(kind.isLink || kind.isCloudFront || kind.isAnonymous)
        case .enableTwoFactor: return kind == .password
        case .endSessions: return [.session, .appPassword, .signedURL, .longURL].contains(kind)
        case .deleteAccessKeys: return kind.isAccessKey
        case .deleteLinks, .changeLinkPasswords, .forbidMemberLinks: return kind.isLink
        case .revokeAllURLs: return kind == .bucketURL
        case .removeSigner: return kind.isCloudFront
        case .revokeCredentials: return Self.individual.contains { $0.stops(probe) }
        case .revokeOneURL: return kind.isCloudFront || kind == .bucketURL && probe.isDownload
        case .removeURLKey: return kind.verifier?.hasSuffix("URL") == true
        case .revokeShare, .leaveTeam, .expireShare: return probe.needsPermission
        case .forbidLinks:
            return kind.isLink || kind.isAnonymous || [.longURL, .unboundURL].contains(kind)
                || kind.isAccessKey && kind != .headerV4 && probe.needsPermission
        case .requireLinkPasswords: return kind != .passwordLink && Self.forbidLinks.stops(probe)
        case .denyByPolicy: return probe.isInBucket
        case .removePolicy: return kind == .publicPolicy
        case .makeACLPrivate: return kind == .publicACL
        case .blockPublicAccess: return kind.isAnonymous
        case .deleteFiles, .deleteFolder:
            // A manager sees the trash, with its thumbnails.
            if probe.isThumbnail { return kind.isLink }
            if self == .deleteFolder { return probe.needsPermission }
            return probe.isDownload && (probe.needsPermission || probe.isInBucket)
        // The user's own URLs name the file by its ID, and they may still read it.
        case .moveFile:
            return probe.isDownload && probe.needsPermission && !probe.isThumbnail
                && kind.verifier != "UserURL"
        case .moveFolder: return probe.line.contains("/deep/")
        case .expireCredentials:
            return kind.isLink || Self.expiringURLs.contains(kind)
                || [.session, .signedURL, .longURL, .scopedKey].contains(kind)
        }
    }

    /// Whether a request in progress must stop, or `nil` if it may also finish.
    func cuts(_ probe: RevocationProbe) -> Bool? {
        // The archive has listed the folder's file, which has left the link. A new one omits it.
        if self == .moveFolder, probe.credential.isLink, probe.line.hasSuffix("?archive") {
            return true
        }
        guard self.stops(probe) else { return false }
        // Expiry wakes no long poll, which is authenticated again before it reveals anything.
        if self == .expireCredentials, case .wait = probe.shape { return nil }
        // As in Amazon S3, a URL only has to be valid when its request begins.
        if self == .expireCredentials { return !Self.expiringURLs.contains(probe.credential) }
        // A download may outlast its file.
        if self == .deleteFiles { return nil }
        // Only a link's visitor has lost access to the file in its new place.
        return (self == .deleteFolder || self == .moveFile) && !probe.credential.isLink ? nil : true
    }

    /// Whether the request has to do with access at all. An upload may create its folder again.
    func concerns(_ probe: RevocationProbe) -> Bool {
        self != .deleteFolder || probe.isDownload || probe.credential.isLink
            || !probe.needsPermission
    }

    /// Revokes, as the user or as the administrator `ada`.
    func carryOut(_ account: RevocationAccount, by ada: APIClient) async throws {
        let (ben, root) = (account.ben, "ada:\(ItemNumber.root)")
        let user = "/v1/users/\(ben.name)"
        switch self {
        case .suspendUser: try await ForgingProvider.suspend(ben)
        case .disableUser: try await ada.call("PATCH", user, ["disabled": true])
        case .deleteUser: try await ada.call("DELETE", "\(user)?new_owner=ada")
        case .resetPassword: try await ada.call("POST", "\(user)/invitation")
        case .changePassword:
            try await ben.call(
                "PUT", "/v1/me/password",
                [
                    "current_password": .text(APIClient.password),
                    "password": .text(Self.newPassword),
                ])
        case .enableTwoFactor: try await Self.enableTwoFactor(of: ben)
        case .revokeCredentials:
            for part in Self.individual { try await part.carryOut(account, by: ada) }
        case .endSessions:
            let phone = try await ben.get("sessions").list("sessions").first {
                $0["label"] == "phone"
            }
            try await ben.call("DELETE", "/v1/sessions/\(try #require(phone?["id"]?.text))")
            try await ben.call("DELETE", "/v1/sessions/current")
        case .deleteAccessKeys:
            for id in try await ben.get("access-keys").rows("access_keys", "id") {
                try await ben.call("DELETE", "/v1/access-keys/\(id)")
            }
        case .deleteLinks, .changeLinkPasswords:
            for id in account.linkIDs {
                try await ben.call(
                    self == .deleteLinks ? "DELETE" : "PATCH",
                    "/v1/files/\(account.folder)/links/\(id)",
                    self == .deleteLinks ? nil : ["password": .text(Self.newPassword)] as JSONValue)
            }
        case .removeSigner, .removeURLKey:
            let removal = RemoveURLKey(id: self == .removeSigner ? "K-\(ben.name)" : "1")
            _ = try await ben.testbed.submit(AnyCommand(removal), in: .system)
        case .revokeShare: try await ada.call("DELETE", "/v1/files/\(root)/grants/\(ben.name)")
        case .leaveTeam: try await ada.call("DELETE", "/v1/teams/crew/members/\(ben.name)")
        case .forbidMemberLinks:
            try await ada.call("PATCH", "/v1/teams/\(account.drive)", ["member_links": false])
        case .forbidLinks: try await ada.call("PATCH", "/v1/config/links", ["allow": "off"])
        case .requireLinkPasswords:
            try await ada.call("PATCH", "/v1/config/links", ["require_password": "on"])
        case .deleteFiles:
            for id in [account.file, try await ada.id("ada/docs/deep/a.gif")] {
                try await ada.call("DELETE", "/v1/files/\(id)")
            }
            for key in ["big", "open", "acl"] {
                try await ben.call("DELETE", "/\(account.bucket)/\(key)")
            }
        case .deleteFolder: try await ada.call("DELETE", "/v1/files/\(account.folder)")
        case .moveFile, .moveFolder:
            let id = try await ada.id(self == .moveFile ? "ada/docs/big" : "ada/docs/deep")
            try await ada.call("PATCH", "/v1/files/\(id)", ["parent_id": .text(root)])
        case .revokeAllURLs, .revokeOneURL, .denyByPolicy, .removePolicy, .makeACLPrivate,
            .blockPublicAccess:
            try await self.changeBucket(of: account)
        case .expireShare, .expireCredentials: break
        }
    }

    private static func enableTwoFactor(of ben: APIClient) async throws {
        let secret = bytes(TOTP.secretBytes)
        let step = UInt64(ben.testbed[0].environment.wallClock.seconds / 30)
        try await ben.call(
            "PUT", "/v1/me/two-factor",
            [
                "secret": .text(Base32.encode(secret)),
                "code": .text(TOTP(secret: secret).code(of: step)),
            ])
    }

    private func changeBucket(of account: RevocationAccount) async throws {
        let (s3, bucket) = (account.s3, account.bucket)
        switch self {
        case .revokeAllURLs: try await s3.expect(200, "POST /f/\(bucket)?revoke=all")
        case .revokeOneURL:
            let url = try #require(account.probes.first { $0.credential == .bucketURL })
            try await s3.expect(200, "POST \(url.line.dropFirst("GET ".count))&revoke=link")
            let encoded = CloudFrontSample.query.dropFirst("Policy=".count)
                .prefix { $0 != "_" }
            let number = try #require(Base64.decode("\(encoded)==")).sha256.prefix(16)
            try await s3.expect(
                200, "POST /f/\(bucket)/big?revoke=signed&number=\(number)&until=4102444800")
        case .denyByPolicy:
            let deny: JSONValue = [
                "Effect": "Deny", "Principal": "*", "Action": "*", "Resource": "arn:aws:s3:::*",
            ]
            try await s3.expect(204, "PUT /\(bucket)?policy", ["Statement": deny])
        case .removePolicy: try await s3.expect(204, "DELETE /\(bucket)?policy")
        case .makeACLPrivate:
            try await s3.expect(200, "PUT /\(bucket)/acl?acl", headers: ["x-amz-acl": "private"])
        case _:
            let block = """
                <PublicAccessBlockConfiguration><IgnorePublicAcls>true</IgnorePublicAcls>\
                <RestrictPublicBuckets>true</RestrictPublicBuckets></PublicAccessBlockConfiguration>
                """
            try await s3.expect(200, "PUT /\(bucket)?publicAccessBlock", text: block)
        }
    }

    /// Gives the access back, if the same credentials then work again. Returns whether they do.
    func undo(for ben: APIClient, by ada: APIClient) async throws -> Bool {
        if self == .disableUser {
            try await ada.call("PATCH", "/v1/users/\(ben.name)", ["disabled": false])
            return true
        }
        guard self == .forbidLinks || self == .requireLinkPasswords else { return false }
        try await ada.call("PATCH", "/v1/config/links", ["allow": "on", "require_password": "off"])
        return true
    }
}

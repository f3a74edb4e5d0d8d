import Catalog
import ClusterClient
import DriveAccess
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives
import Signing

/// A signed URL that acts as a user, and ends with their session or like their access keys.
///
/// The signature is verified once, by `authenticURL`. `verify` runs again while the request lasts,
/// with `earlier` set, and must then check that the signing key is still valid.
private struct UserURL: Credential {
    let urls: DriveURLs
    let url: SignedURL
    let user: UserName
    let session: TokenHash?
    /// Whether the `LinkRules` apply to it.
    let isLink: Bool
    let address: String

    func verify(_ lookups: Lookups, since earlier: Identity<DriveURLs.Verified>?) async throws
        -> Identity<DriveURLs.Verified>
    {
        let policy = self.url.policy
        if earlier != nil { try await self.urls.urls.checkKey(of: self.url, lookups) }
        var signedIn: SessionUser?
        if let session {
            signedIn = try await self.urls.users.session(
                session, in: self.user.slot, lookups, since: earlier?.holder.signedIn)
            guard signedIn?.user.name == self.user else { throw Denial.unknown(.session) }
        }
        var subject = Subject(self.user)
        subject.teams =
            if let signedIn { signedIn.user.teams } else { try await self.teams(lookups) }
        subject.scope = signedIn?.session.fileScope
        subject.origin = RequestOrigin(address: self.address, label: "signed URL")
        if self.isLink {
            do {
                try await self.urls.drives.objects.checkLinkRules(
                    forURLUntil: policy.expires, deadline: lookups.deadline)
            } catch let denial as Denial { throw Refusal(of: denial) }
        }
        let expires = min(policy.expires, signedIn?.session.expires ?? policy.expires)
        return Identity(
            DriveURLs.Verified(policy: policy, subject: subject, signedIn: signedIn),
            sender: signedIn != nil
                ? .user(self.user.text)
                : .visitor(of: self.user.text, link: String(StableHash.of(policy.path.bytes))),
            limits: .init(expires: expires, network: policy.network))
    }

    private func teams(_ lookups: Lookups) async throws -> [Membership] {
        func ended(_ end: CredentialEnd) -> Denial { .ended(.signedURL, of: self.user.text, end) }
        let query = UserQuery(self.user)
        guard let user = try await self.urls.users.directory.find(query, deadline: lookups.deadline)
        else { throw ended(.userDeleted) }
        if let inactivity = user.inactivity { throw ended(inactivity) }
        guard self.url.policy.epochs == DriveURLs.epochs(of: user) else {
            throw ended(.passwordChanged)
        }
        return user.teams
    }
}

/// A signed URL that acts as a public share link, and ends with it.
private struct LinkURL: Credential {
    let urls: DriveURLs
    let url: SignedURL
    let link: TokenHash
    let address: String

    func verify(_ lookups: Lookups, since earlier: Identity<DriveURLs.Verified>?) async throws
        -> Identity<DriveURLs.Verified>
    {
        let policy = self.url.policy
        if earlier != nil { try await self.urls.urls.checkKey(of: self.url, lookups) }
        let name = policy.path.bytes.dropFirst("f/".count).prefix { $0 != UInt8(ascii: ":") }
        guard let drive = BucketName(String(repairing: name)) else { throw Denial.unknown(.link) }
        let opened = try await self.urls.drives.link(
            self.link, in: drive.slot, address: self.address, deadline: lookups.deadline)
        guard opened.link.isPublic else { throw Denial.link(.notPublic) }
        let expires = min(policy.expires, opened.link.expires ?? policy.expires)
        let verified = DriveURLs.Verified(
            policy: policy, subject: opened.subject,
            publicMaxAge: self.urls.publicMaxAge(of: opened.link, until: expires))
        return Identity(
            verified, sender: opened.link.visitor,
            limits: .init(expires: expires, network: policy.network))
    }
}

extension Gateway {
    /// Authorizes a request by its signed URL into a drive.
    ///
    /// - Throws: 403 unless the URL is signed for a drive and allows this request.
    package func authorizeDriveURL(
        of exchange: APIExchange
    ) async throws -> Authorized<DriveURLs.Verified> {
        let url = try await self.urls.authenticURL(exchange)
        // The owner of a bucket named `api` can get signed URLs with the presigned API's paths.
        guard let holder = url.policy.user, let user = UserName(holder.name) else {
            throw self.urls.refused(.signedURL(.wrongPath))
        }
        try self.urls.check(url, allows: exchange.head.path.dropFirst(), exchange)
        if let link = holder.link.flatMap({ TokenHash(sha256: $0) }) {
            let credential = LinkURL(
                urls: self.driveURLs, url: url, link: link, address: exchange.auditAddress)
            return try await self.authorize(url: credential, for: exchange)
        }
        let session = holder.session.flatMap { TokenHash(sha256: $0) }
        let isLink = self.driveURLs.isLink(
            url.policy.methods, until: url.policy.expires, isBound: session != nil)
        let credential = UserURL(
            urls: self.driveURLs, url: url, user: user, session: session, isLink: isLink,
            address: exchange.clientAddress)
        return try await self.authorize(url: credential, for: exchange)
    }
}

extension SignedURLPolicy {
    fileprivate var expires: Timestamp {
        Timestamp(milliseconds: min(self.expirySeconds, .max / 1_000) * 1_000)
    }
}

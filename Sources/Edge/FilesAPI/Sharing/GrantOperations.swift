import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import Primitives

/// Lists, grants and revokes roles on files and folders.
enum GrantOperations {
    static func list(_ request: FilesRequest) async throws -> DocumentPage<GrantDocument> {
        let file = try request.file
        try await self.checkManager(of: file, request)
        let subject = try request.subject
        let page = try await RequestedPage<ItemGrant, KeySuffix>(request) { after, _ in
            try await request.query(
                GrantsQuery(on: file.path, in: file.drive, for: subject, after: after))
        }
        let documents = await self.documents(of: page.items, in: file.drive, request)
        return DocumentPage(documents, nextCursor: page.nextCursor)
    }

    /// Lists the grants and links that reach an item, as far as the user may see them.
    static func listAccess(_ request: FilesRequest) async throws -> AccessListDocument {
        let file = try request.file
        let list = try await request.drive(file.drive).accessList(of: file.path)
        let grants = await self.documents(of: list.grants, in: file.drive, request)
        let folders = list.linkedFolders.map { linked in
            AccessListDocument.LinkedFolder(
                folder: .make(linked.folder, in: file.drive),
                links: linked.links.map { ShareLinkOperations.describe($0) })
        }
        return AccessListDocument(
            owner: list.located.owner.text, role: "\(list.located.role)", grants: grants,
            links: list.links.map { ShareLinkOperations.describe($0) }, linkedFolders: folders,
            complete: list.isComplete)
    }

    /// Says whether somebody may do something to an item or a bucket that the user manages.
    static func explain(_ request: FilesRequest) async throws -> AccessExplanationDocument {
        try await AccessExplainer(request.drives, for: request.caller.user)
            .answer(AccessQuestion(request.parameter), deadline: request.deadline)
    }

    private static func documents(
        of grants: [ItemGrant], in drive: BucketName, _ request: FilesRequest
    ) async -> [GrantDocument] {
        let names = await request.accounts.displayNames(of: Set(grants.map(\.recipient)))
        return grants.map { self.describe($0, in: drive, displayName: names[$0.recipient] ?? "") }
    }

    /// Throws 403 if the user can see the item but isn't its manager.
    static func checkManager(of file: FileReference, _ request: FilesRequest) async throws {
        let found = try await request.find(file)
        guard found.role == .manager else { throw Refusal.needs(.manager, has: found.role) }
    }

    /// - Parameter displayName: The recipient's display name, or `nil` if it wasn't looked up.
    static func describe(
        _ grant: ItemGrant, in drive: BucketName, displayName: String? = nil
    ) -> GrantDocument {
        GrantDocument(
            username: grant.recipient.text, displayName: displayName, role: "\(grant.grant.role)",
            grantedBy: grant.grant.grantedBy.text, grantedAt: ISOTime.text(grant.grant.granted),
            expiresAt: grant.grant.expires.map(ISOTime.text),
            through: .make(grant.located, in: drive)
        )
    }

    /// Grants a role, or changes an existing one.
    static func set(_ request: FilesRequest, _ body: Requests.Grant) async throws -> FileDocument {
        let file = try request.file
        let recipient = try await DirectoryOperations.recipient(body.username, request)
        let role = try RequestValue.role(body.role)
        let expires = try RequestValue.time(body.expiresAt ?? nil, "expires_at").map {
            Timestamp(milliseconds: $0 / 1_000_000)
        }
        if let expires, expires <= request.drives.clusterTime {
            throw Refusal.invalid("expires_at", "The expiration date must be in the future")
        }
        let exists = try await request.accounts.isKnown(recipient)
        guard exists else { throw AccountError.noSuchUser(recipient) }
        let item = try await request.perform(as: .manager, on: file) {
            try await request.drive(file.drive).setRole(
                role, of: recipient, on: file.path,
                expires: body.expiresAt != nil ? NewSetting(expires) : nil)
        }
        return FileOperations.document(item, in: file.drive, request)
    }

    /// Revokes a grant. Users may revoke their own.
    static func delete(_ request: FilesRequest) async throws {
        let file = try request.file
        let recipient = try request.username(at: 1)
        try await request.perform(as: .manager, on: file) {
            try await request.drive(file.drive).setRole(nil, of: recipient, on: file.path)
        }
    }
}

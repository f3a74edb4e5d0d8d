import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// `COPY` and `MOVE` (RFC 4918 §9.8, §9.9).
///
/// A file replaces another file without a separate deletion. If either side is a folder, the
/// destination must be deleted first, so the request isn't atomic. To keep a failure from costing
/// the user the destination, the checks come before the deletion, and the destination is restored
/// from the trash if the copy or move fails after all.
package enum CopyMoveMethods {
    /// Resolves the `Destination` header.
    ///
    /// - Throws: `DAVProblem` if it is missing or can't be resolved.
    package static func destination(_ request: DAVRequest) async throws -> DAVPath {
        try await request.locate(self.destinationPath(request))
    }

    private static func destinationPath(_ request: DAVRequest) throws -> ArraySlice<UInt8> {
        guard let text = request.head.headers.nonEmptyText("destination"),
            let (host, path) = DAVPath.path(ofURL: text)
        else { throw DAVProblem.malformed("Destination must be a URL") }
        if let host, !request.exchange.isOwnHost(host) {
            throw DAVProblem(.badGateway, "Destination must be on this server")
        }
        return path
    }

    /// Serves a `COPY` or a `MOVE`. Moving a mount point renames the mount, not the item behind it.
    ///
    /// Without an `Overwrite` header, the destination is replaced (RFC 4918 §10.6), except by the
    /// move of a desktop sync client.
    static func transfer(_ request: DAVRequest, _ path: DAVPath) async throws {
        let isMove = request.head.method == Method("MOVE")
        let source = try await request.target(path, withFolder: false)
        let quirks = ClientQuirks(request.head)
        guard let found = source.located, quirks.matches(found, by: source.path) else {
            throw DAVProblem.notFound
        }
        if isMove, let mount = path.mount, path.isMount {
            let destination = try await request.locate(
                ignoringMountCase: DAVPath.segments(of: self.destinationPath(request)))
            return try await MountMethods.rename(mount, to: destination, request)
        }
        let destination = try await self.destination(request)
        if isMove { try await request.device(in: source.drive)?.prepareToMove(found) }
        let target = try await request.target(destination)
        let overwrites = request.overwrites ?? !(isMove && quirks.isDesktopSync)
        let isSame = target.item?.number == found.item.number && target.drive == source.drive
        // A rename that changes only the case resolves to the same item.
        let isRenamed = isSame && isMove && target.path.names.last != found.item.name
        guard !isSame || isRenamed else {
            throw DAVProblem(.unsupported, "Source and destination are the same")
        }
        if !isRenamed { try quirks.checkCaseConflict(at: target) }
        guard isRenamed || target.located == nil || overwrites else {
            throw DAVProblem(.preconditionFailed, "The destination already exists")
        }
        guard target.located != nil || target.folder?.item.isFolder == true else {
            throw DAVProblem.noFolder
        }
        let isInside = target.drive == source.drive && target.ancestors.contains(found.item.number)
        guard isSame || !isInside else { throw DAVProblem(DriveRefusal.insideItself) }
        try await request.checkConditions(source)
        var removed: Item?
        var precondition = target.precondition
        if let replaced = target.item, !isRenamed, replaced.isFolder || found.item.isFolder {
            // Deleting an ancestor of the source would delete the source.
            guard target.drive != source.drive || !found.ancestors.contains(replaced.number) else {
                throw DAVProblem(.conflict, "The destination contains the source")
            }
            if isMove { try await request.drive(source.drive).checkRemoval(of: found.item) }
            // Delete only what was looked up, and then replace nothing that has appeared since.
            try await FileMethods.delete(target, if: .change(replaced.change), request)
            precondition = .absent
            removed = replaced
        }
        let result: LocatedItem
        do {
            result =
                isMove
                ? try await self.move(source, to: target, if: precondition, request)
                : try await self.copy(
                    source, found.item, to: target, if: precondition,
                    depth: try request.depth(default: .infinity), request)
        } catch {
            if let removed { await self.restore(removed, in: target.drive, request) }
            // The destination has appeared since it was looked up. Only MKCOL answers 405 then.
            let problem = DAVProblem(of: error)
            throw problem == DAVProblem(DriveRefusal.nameTaken) ? DAVProblem.failed : problem
        }
        await FileMethods.respond(
            result, in: target.drive, isNew: target.located == nil || isRenamed, request)
    }

    /// Restores the deleted destination after a failed copy or move.
    private static func restore(_ item: Item, in drive: BucketName, _ request: DAVRequest) async {
        do {
            _ = try await request.drive(drive).restore(item.number)
        } catch {
            // The item stays in the trash, where the user can restore it.
        }
    }

    private static func move(
        _ source: DAVTarget, to target: DAVTarget, if precondition: ItemPrecondition,
        _ request: DAVRequest
    ) async throws -> LocatedItem {
        // `prepareToMove` may itself have changed a folder.
        let isPrepared = source.item?.isFolder == true && request.device(in: source.drive) != nil
        let unchanged = isPrepared ? .none : request.precondition(of: source)
        guard source.drive != target.drive else {
            return try await request.drive(source.drive).move(
                source.path, to: target.path, replaces: precondition != .absent,
                precondition: unchanged)
        }
        var copy = self.copy(of: source, to: target, if: precondition, request)
        copy.sourcePrecondition = unchanged
        return try await request.drives.move(copy, on: request.exchange.loop)
    }

    private static func copy(
        _ source: DAVTarget, _ item: Item, to target: DAVTarget,
        if precondition: ItemPrecondition, depth: DAVRequest.Depth, _ request: DAVRequest
    ) async throws -> LocatedItem {
        guard depth != .children else {
            throw DAVProblem.malformed("Depth must be 0 or infinity for COPY")
        }
        let wanted = self.copy(of: source, to: target, if: precondition, request)
        let loop = request.exchange.loop
        guard item.isFolder, depth == .item else {
            return try await request.drives.copy(wanted, on: loop)
        }
        return try await request.drives.createFolder(wanted, of: item)
    }

    private static func copy(
        of source: DAVTarget, to target: DAVTarget, if precondition: ItemPrecondition,
        _ request: DAVRequest
    ) -> DriveAccess.Copy {
        var copy = DriveAccess.Copy(
            source.path, in: source.drive, to: target.path, in: target.drive,
            by: request.subject)
        copy.precondition = precondition
        return copy
    }
}

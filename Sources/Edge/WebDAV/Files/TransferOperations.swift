import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import IORuntime
import Primitives

/// Copies and moves.
enum TransferOperations {
    /// For each item of a folder that is copied.
    private static let stepTimeout: Duration = .seconds(30)

    static func copy(_ request: DAVRequest, _ path: DAVPath) async throws(DAVProblem) {
        try await self.transfer(request, path, isMove: false)
    }

    static func move(_ request: DAVRequest, _ path: DAVPath) async throws(DAVProblem) {
        try await self.transfer(request, path, isMove: true)
    }

    static func destination(_ request: DAVRequest) async throws(DAVProblem) -> DAVPath {
        try await request.locate(self.destinationPath(request))
    }

    private static func destinationPath(
        _ request: DAVRequest
    ) throws(DAVProblem) -> ArraySlice<UInt8> {
        guard let text = request.head.headers.stated("destination"),
            let (host, path) = DAVPath.path(ofURL: text)
        else { throw .malformed("Destination must be a URL") }
        let own = request.head.host.map { String(decoding: $0, as: UTF8.self).lowercased() }
        guard host == nil || own == nil || host == own else {
            throw DAVProblem(.badGateway, "Nothing can be copied or moved to another server")
        }
        return path
    }

    private static func transfer(
        _ request: DAVRequest, _ path: DAVPath, isMove: Bool
    ) async throws(DAVProblem) {
        let source = try await request.target(path, withFolder: false)
        let quirks = ClientQuirks(request.head)
        guard let place = source.place, quirks.means(place, by: source.path) else {
            throw .notFound
        }
        if isMove, let mount = path.mount, path.isMount {
            let destination = try await request.locate(inAnyLetters: self.destinationPath(request))
            return try await MountOperations.rename(mount, to: destination, request)
        }
        let destination = try await self.destination(request)
        if isMove {
            try await request.renewListedTags(from: place.item, at: place.ancestors, in: source.drive)
        }
        let target = try await request.target(destination)
        let overwrites = request.overwrites ?? !(isMove && quirks.isDesktopSync)
        let isSame = target.item?.number == place.item.number && target.drive == source.drive
        // The same name in other letters is another name, but the same file.
        let isRenamed = isSame && isMove && target.path.names.last != place.item.name
        guard !isSame || isRenamed else {
            throw DAVProblem(.forbidden, "Source and destination are the same")
        }
        if !isRenamed { try quirks.checkTwin(at: target) }
        guard isRenamed || target.place == nil || overwrites else {
            throw DAVProblem(.preconditionFailed, "The destination exists already")
        }
        guard target.place != nil || target.folder?.item.isFolder == true else { throw .noFolder }
        let isInside = target.drive == source.drive && target.ancestors.contains(place.item.number)
        guard isSame || !isInside else { throw DAVProblem(DriveRefusal.insideItself) }
        try await self.check(source, target, request, isMove: isMove)
        var removed: Item?
        var precondition = target.precondition
        if let replaced = target.item, !isRenamed, replaced.isFolder || place.item.isFolder {
            // Deleting what the source is in would delete the source.
            guard target.drive != source.drive || !place.ancestors.contains(replaced.number) else {
                throw DAVProblem(.conflict, "The destination has the source in it")
            }
            try await FileOperations.delete(target, if: .change(replaced.change), request)
            precondition = .absent
            removed = replaced
        }
        let result: LocatedItem
        do throws(DAVProblem) {
            result =
                isMove
                ? try await self.move(source, to: target, if: precondition, request)
                : try await self.copy(
                    source, place.item, to: target, if: precondition,
                    depth: try request.depth(else: .infinity), request)
        } catch {
            if let removed { await self.restore(removed, in: target.drive, request) }
            throw error
        }
        await FileOperations.respond(
            result, in: target.drive, isNew: target.place == nil || isRenamed, request)
    }

    private static func check(
        _ source: DAVTarget, _ target: DAVTarget, _ request: DAVRequest, isMove: Bool
    ) async throws(DAVProblem) {
        if isMove {
            try await request.check(source, .membership)
        } else {
            try await request.checkConditions(source)
        }
        try await request.checkLocks(target, .membership)
    }

    /// Puts back what something else should have replaced.
    private static func restore(_ item: Item, in drive: BucketName, _ request: DAVRequest) async {
        do throws(DriveError) {
            _ = try await request.drives.restore(
                DriveItem(item.number, in: drive), by: request.subject,
                deadline: request.exchange.loop.now + Self.stepTimeout)
        } catch {
            // It stays in the trash, where the user finds it.
        }
    }

    private static func move(
        _ source: DAVTarget, to target: DAVTarget, if precondition: ItemPrecondition,
        _ request: DAVRequest
    ) async throws(DAVProblem) -> LocatedItem {
        let moved: LocatedItem
        if source.drive == target.drive {
            moved = try await request.change(
                MoveItem(
                    source.path, to: target.path, in: source.drive, by: request.subject,
                    replaces: precondition != .absent))
        } else {
            let copy = self.copy(of: source, to: target, if: precondition, request)
            moved = try await mappingErrors { () throws(DriveError) in
                try await request.drives.move(
                    copy, on: request.exchange.loop, stepTimeout: Self.stepTimeout)
            }
        }
        // Locks stay with the place (RFC 4918 §7.6). Nothing is at the old one now.
        request.locks.remove(below: source.ancestors, in: source.drive)
        // A folder that is replaced, or replaces, is another item. A replaced file keeps its locks.
        if let replaced = target.item, replaced.number != moved.item.number {
            let locks = request.locks.with { (table, now) in
                table.locks(on: [replaced.number], in: target.drive, at: now)
            }
            for lock in locks {
                request.locks.place(lock, at: target.ancestors.dropLast() + [moved.item.number])
            }
        }
        return moved
    }

    private static func copy(
        _ source: DAVTarget, _ item: Item, to target: DAVTarget,
        if precondition: ItemPrecondition, depth: DAVRequest.Depth, _ request: DAVRequest
    ) async throws(DAVProblem) -> LocatedItem {
        guard depth != .children else { throw .malformed("The depth of a copy is 0 or infinity") }
        let wanted = self.copy(of: source, to: target, if: precondition, request)
        return try await mappingErrors { () throws(DriveError) in
            let loop = request.exchange.loop
            guard item.isFolder, depth == .item else {
                return try await request.drives.copy(
                    wanted, on: loop, stepTimeout: Self.stepTimeout)
            }
            return try await request.drives.createFolder(
                wanted, of: item, on: loop, Self.stepTimeout)
        }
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

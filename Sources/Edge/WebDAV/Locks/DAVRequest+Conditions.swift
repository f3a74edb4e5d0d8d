import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

extension DAVRequest {
    /// Looks up the item at a path. If it is missing and `withFolder` is set, looks up its parent.
    package func target(_ path: DAVPath, withFolder: Bool = true) async throws -> DAVTarget {
        guard case .item(let drive, let path) = path.place else {
            throw DAVProblem(.unsupported, "The list of drives is read-only")
        }
        return try await self.target(path, in: drive, withFolder: withFolder)
    }

    package func target(
        _ path: ItemPath, in drive: BucketName, withFolder: Bool = true
    ) async throws -> DAVTarget {
        if let found = try await self.find(path, in: drive) {
            return DAVTarget(drive: drive, path: path, located: found.located, folder: nil)
        }
        var folder: LocatedItem?
        if withFolder, !path.names.isEmpty {
            let above = ItemPath(from: path.start, path.names.dropLast())
            folder = try await self.find(above, in: drive)?.located
        }
        return DAVTarget(drive: drive, path: path, located: nil, folder: folder)
    }

    /// Evaluates the conditional headers of RFC 9110 §13 and the `If` header. Locks are enforced by
    /// the command that follows.
    ///
    /// - Throws: Status 400 for a malformed header, or 412 if a condition fails.
    package func checkConditions(_ target: DAVTarget) async throws {
        guard let conditions = Conditions(self.head.headers) else {
            throw DAVProblem.malformed("A conditional header is malformed")
        }
        if !conditions.isEmpty {
            let current = target.item.flatMap { item in
                ETag(item.davETag).map { Validators(etag: $0, changed: item.updated) }
            }
            guard conditions.verdict(for: self.head.method, current: current) == .proceed else {
                throw DAVProblem.failed
            }
        }
        guard let text = self.head.ifText else { return }
        guard let header = IfHeader(text) else {
            throw DAVProblem.malformed("The If header is malformed")
        }
        var (about, aboutURL) = (target, String?.none)
        for list in header.lists {
            // One URL applies to all lists up to the next one.
            if let url = list.resource, aboutURL?.hasSameBytes(as: url) != true {
                aboutURL = url
                guard let path = DAVPath.path(ofURL: url)?.path else {
                    throw DAVProblem.malformed("The If header contains an invalid URL")
                }
                about = try await self.target(try await self.locate(path))
            }
            // The lists are alternatives, so the first that holds is enough.
            if try await self.holds(list, for: about) { return }
        }
        throw DAVProblem.failed
    }

    /// Returns the error for a change that a lock has refused, with its holder's name if the user
    /// can see that.
    package func lockedProblem(at path: DAVPath?) async -> DAVProblem {
        let problem = DAVProblem(DriveRefusal.locked)
        guard case .item(let drive, let item) = path?.place,
            let found = try? await self.drive(drive).locks(of: item)
        else { return problem }
        // A lock may be on a folder above the user's share, whose holder they must not learn.
        let visible = found.covering.filter { found.located.ancestors.contains($0.item) }
        guard let lock = (visible + found.below).first(where: { $0.holder != self.user }) else {
            return problem
        }
        var refusal = problem.refusal
        let name = await self.directory.displayName(of: lock.holder)
        refusal.message = "Locked by \(name). Try again later"
        var named = DAVProblem(refusal)
        named.condition = problem.condition
        return named
    }

    /// Returns the tokens of the locks that cover a target. A missing item has its folder's.
    private func lockTokens(on target: DAVTarget) async throws -> [String] {
        var located = target.located ?? target.folder
        // The target may have been looked up without its folder.
        if located == nil { located = try await self.target(target.path, in: target.drive).folder }
        guard let located else { return [] }
        return try await self.drive(target.drive).locks(of: ItemPath(from: located.item.number))
            .covering.map(\.token.uri)
    }

    private func holds(_ list: IfHeader.List, for target: DAVTarget) async throws -> Bool {
        let hasTokens = list.conditions.contains {
            if case .token = $0.state { true } else { false }
        }
        let tokens = hasTokens ? try await self.lockTokens(on: target) : []
        return list.conditions.allSatisfy { condition in
            let isSo: Bool
            switch condition.state {
            case .token(let token): isSo = tokens.contains(where: token.hasSameBytes)
            case .etag(let etag):
                isSo = target.item.flatMap { ETag($0.davETag) }.map(etag.matchesWeakly) ?? false
            }
            return isSo != condition.isNegated
        }
    }
}

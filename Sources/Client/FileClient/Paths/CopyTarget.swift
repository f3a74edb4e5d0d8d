import Primitives

/// The last operand of `put`, `get`, `cp` or `mv` in a drive. Decides, as cp(1) does, whether a
/// source goes into it or takes its name.
package struct CopyTarget: Sendable {
    /// What exists at the target's path.
    package enum Kind: Sendable {
        case missing
        case file
        case folder
    }

    package let path: String
    private let kind: Kind
    private let sourceCount: Int

    /// - Throws: `.notAFolder` if the target must be a folder and can't be one.
    package init(_ path: String, _ kind: Kind, sourceCount: Int) throws(FileClientError) {
        self.path = path
        self.kind = kind
        self.sourceCount = sourceCount
        let isValid =
            path.hasByteSuffix("/") ? kind != .file : kind == .folder || sourceCount == 1
        guard isValid else { throw .notAFolder(path) }
    }

    /// Returns whether a source goes into the target under its own name.
    ///
    /// - Parameters:
    ///   - name: The source's name, or `nil` for the contents of a folder.
    ///   - resumes: Whether a folder is merged into a target of the same name, unlike in cp(1), so
    ///     that repeating `put photos photos` doesn't create `photos/photos`.
    /// - Throws: `.notAFolder` if a folder would replace a file.
    package func contains(
        _ name: String?, isFolder: Bool, resumes: Bool = false
    ) throws(FileClientError) -> Bool {
        guard !isFolder || self.kind != .file else { throw .notAFolder(self.path) }
        guard let name else { return false }
        guard self.sourceCount == 1 else { return true }
        guard isFolder else { return self.kind == .folder || self.path.hasByteSuffix("/") }
        return self.kind == .folder && !(resumes && self.isNamed(name))
    }

    /// Returns whether this run copies a folder to a new target, and a second run would copy it
    /// into that target.
    package func changesOnRepeat(_ name: String?, isFolder: Bool) -> Bool {
        guard let name, isFolder else { return false }
        return self.sourceCount == 1 && self.kind == .missing && !self.isNamed(name)
    }

    private func isNamed(_ name: String) -> Bool {
        Self.name(of: self.path).map { FoldedName.of($0) == FoldedName.of(name) } ?? false
    }

    /// Returns a path's last component, or `nil` if it stands for a folder's contents, as in
    /// `photos/.`.
    package static func name(of path: String) -> String? {
        let name = UploadPlan.lastComponent(of: path)
        return ["", ".", ".."].contains(name) ? nil : name
    }
}

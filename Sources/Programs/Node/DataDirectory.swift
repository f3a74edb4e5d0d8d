import IORuntime
import Primitives

/// Binds a node's identity to its data, with a marker file on each side.
///
/// This prevents a node from starting with another node's data, and from mistaking lost data for a
/// first start.
package struct DataDirectory: Sendable {
    let directory: String
    let identityDirectory: String
    let cluster: ClusterID
    let node: NodeID
    /// The subdirectories with state that nothing replaces. Each may be a separate file system, so
    /// each has its own marker.
    let parts: [String]

    package init(
        directory: String, identityDirectory: String, cluster: ClusterID, node: NodeID,
        parts: [String] = []
    ) {
        self.directory = directory
        self.identityDirectory = identityDirectory
        self.cluster = cluster
        self.node = node
        self.parts = parts
    }

    private var markerPath: String { self.directory + "/node" }
    private var startedPath: String { self.identityDirectory + "/" + NodeIdentity.File.begun }
    private var marker: String {
        "cluster \(self.cluster) node \(self.node)" + DirectoryFormat.suffix
    }

    /// Verifies the markers, or creates them at the first start. Blocks.
    ///
    /// The data's markers are written before the identity's `begun` file, which lists the marked
    /// parts. After a crash in between, the next start recognizes the data and continues.
    ///
    /// - Throws: `NodeError.foreignData` if the data belongs to another node, `.dataGone` if
    ///   metadata that existed is missing, or `.notMounted` if a part's disk is.
    package func claim(_ files: any FileSystem) throws(NodeError) {
        let found: String?
        let begun: String?
        do throws(FileError) {
            try files.makeDirectoryDurably(self.directory)
            found = try self.text(of: self.markerPath, files)
            begun = try self.text(of: self.startedPath, files)
        } catch { throw .file("\(error)") }
        try self.check(found, in: self.directory)
        if found == nil, begun != nil { throw .dataGone(directory: self.directory) }
        let known = (begun ?? "").split(separator: "\n").map(String.init)
        do throws(FileError) {
            if found == nil { try files.replace(self.markerPath, with: Array(self.marker.utf8)) }
        } catch { throw .file("\(error)") }
        var named = known
        for part in self.parts {
            try self.claim(part, known: known, files)
            named.removeAll { $0 == part || $0 == Self.mounted(part) }
            named.append(part)
            if try self.isMounted(part, files) { named.append(Self.mounted(part)) }
        }
        guard begun == nil || named != known else { return }
        do throws(FileError) {
            try files.replace(self.startedPath, with: Array(named.joined(separator: "\n").utf8))
        } catch { throw .file("\(error)") }
    }

    /// Refuses a directory in another format, before its files can be taken for corrupt. Blocks.
    package static func checkFormat(of directory: String, _ files: any FileSystem) throws(NodeError)
    {
        let marker: [UInt8]
        do throws(FileError) {
            guard try files.status(directory + "/node") != nil else { return }
            marker = try files.contents(of: directory + "/node")
        } catch { throw .file("\(error)") }
        guard String(decoding: marker, as: UTF8.self).hasSuffix(DirectoryFormat.suffix) else {
            throw .unknownFormat(directory: directory)
        }
    }

    private func check(_ found: String?, in directory: String) throws(NodeError) {
        guard let found, found != self.marker else { return }
        throw found.hasSuffix(DirectoryFormat.suffix)
            ? .foreignData(directory: directory, found: found, expected: self.marker)
            : .unknownFormat(directory: directory)
    }

    /// The line of `begun` for a part that was on a file system of its own at the last start.
    private static func mounted(_ part: String) -> String { part + " mounted" }

    private func isMounted(_ part: String, _ files: any FileSystem) throws(NodeError) -> Bool {
        do throws(FileError) {
            guard let status = try files.status(self.directory + "/" + part) else { return false }
            return try status.device != files.status(self.directory)?.device
        } catch { throw .file("\(error)") }
    }

    /// Verifies or creates the marker of one part.
    private func claim(
        _ part: String, known: [String], _ files: any FileSystem
    ) throws(NodeError) {
        let directory = self.directory + "/" + part
        let found: String?
        do throws(FileError) { found = try self.text(of: directory + "/node", files) } catch {
            throw .file("\(error)")
        }
        try self.check(found, in: directory)
        guard found == nil else { return }
        if known.contains(Self.mounted(part)), try !self.isMounted(part, files) {
            throw .notMounted(directory: directory)
        }
        if known.contains(part) { throw .dataGone(directory: directory) }
        do throws(FileError) {
            try files.makeDirectoryDurably(directory)
            try files.replace(directory + "/node", with: Array(self.marker.utf8))
        } catch { throw .file("\(error)") }
    }

    /// Returns a file's content, or `nil` if it doesn't exist.
    func text(
        of path: String, _ files: any FileSystem
    ) throws(FileError) -> String? {
        guard try files.status(path) != nil else { return nil }
        return String(decoding: try files.contents(of: path), as: UTF8.self)
    }
}

import IORuntime
import Primitives

/// Binds a node's identity to its data, with a marker file on each side.
///
/// This prevents a node from starting with another node's data, and from mistaking lost data for a
/// first start.
@Memberwise package struct DataDirectory: Sendable {
    package let directory: String
    package let identityDirectory: String
    package let cluster: ClusterID
    package let node: NodeID
    /// The subdirectories with state that nothing replaces. Each may be a separate file system, so
    /// each has its own marker.
    package var parts: [String] = []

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
    package func claim(_ files: any FileSystem) throws {
        try files.makeDirectoryDurably(self.directory)
        let found = try files.textIfExists(self.markerPath)
        let begun = try files.textIfExists(self.startedPath)
        try self.check(found, in: self.directory)
        if found == nil, begun != nil { throw NodeError.dataGone(directory: self.directory) }
        let known = (begun ?? "").split(separator: "\n").map(String.init)
        if found == nil { try files.replace(self.markerPath, with: Array(self.marker.utf8)) }
        var named = known
        for part in self.parts {
            try self.claim(part, known: known, files)
            named.removeAll { $0 == part || $0 == Self.mounted(part) }
            named.append(part)
            if try self.isMounted(part, files) { named.append(Self.mounted(part)) }
        }
        guard begun == nil || named != known else { return }
        try files.replace(self.startedPath, with: Array(named.joined(separator: "\n").utf8))
    }

    /// Refuses a directory in another format, before its files can be taken for corrupt. Blocks.
    package static func checkFormat(of directory: String, _ files: any FileSystem) throws {
        guard let marker = try files.textIfExists(directory + "/node") else { return }
        guard marker.hasSuffix(DirectoryFormat.suffix) else {
            throw NodeError.unknownFormat(directory: directory)
        }
    }

    private func check(_ found: String?, in directory: String) throws {
        guard let found, found != self.marker else { return }
        throw found.hasSuffix(DirectoryFormat.suffix)
            ? NodeError.foreignData(directory: directory, found: found, expected: self.marker)
            : NodeError.unknownFormat(directory: directory)
    }

    /// The line of `begun` for a part that was on a file system of its own at the last start.
    private static func mounted(_ part: String) -> String { part + " mounted" }

    private func isMounted(_ part: String, _ files: any FileSystem) throws -> Bool {
        guard let status = try files.status(self.directory + "/" + part) else { return false }
        return try status.device != files.status(self.directory)?.device
    }

    /// Verifies or creates the marker of one part.
    private func claim(_ part: String, known: [String], _ files: any FileSystem) throws {
        let directory = self.directory + "/" + part
        let found = try files.textIfExists(directory + "/node")
        try self.check(found, in: directory)
        guard found == nil else { return }
        if known.contains(Self.mounted(part)), try !self.isMounted(part, files) {
            throw NodeError.notMounted(directory: directory)
        }
        if known.contains(part) { throw NodeError.dataGone(directory: directory) }
        try files.makeDirectoryDurably(directory)
        try files.replace(directory + "/node", with: Array(self.marker.utf8))
    }

}

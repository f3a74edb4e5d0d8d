import IORuntime
import Primitives

/// The file `name-conflict` in an identity directory, such as `lost trial-1:9201`.
package struct NameConflict: Equatable, Sendable {
    /// The raw values are stored.
    enum State: String {
        /// The node has a new name, which the cluster hasn't accepted yet.
        case waiting
        /// It has lost to a twin, and stays out whatever its name.
        case lost
        /// The operator lets it run. The name is part of that, or a copy would be released too.
        case released
    }

    var state: State
    let name: SocketAddress

    private static func path(_ directory: String) -> String {
        directory + "/" + NodeIdentity.File.nameConflict
    }

    /// Blocks, as do the other methods.
    static func read(from directory: String, _ files: any FileSystem) throws -> NameConflict? {
        guard let text = try files.textIfExists(Self.path(directory)) else { return nil }
        let words = text.split(whereSeparator: \.isWhitespace).map(String.init)
        guard words.count == 2, let state = State(rawValue: words[0]),
            let name = SocketAddress(words[1])
        else {
            throw NodeError.file(
                "\(Self.path(directory)) is malformed. Delete it if no copy of this node runs")
        }
        return NameConflict(state: state, name: name)
    }

    func write(into directory: String, _ files: any FileSystem) throws {
        try files.replace(Self.path(directory), with: Array("\(self.state) \(self.name)\n".utf8))
    }

    /// Lets the node of an identity directory run under the name with which it has waited.
    ///
    /// - Returns: That name, or `nil` if the node isn't waiting.
    package static func release(in directory: String, _ files: any FileSystem) throws
        -> SocketAddress?
    {
        guard var conflict = try Self.read(from: directory, files) else { return nil }
        conflict.state = .released
        try conflict.write(into: directory, files)
        return conflict.name
    }
}

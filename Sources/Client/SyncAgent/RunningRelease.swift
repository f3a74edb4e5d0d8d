import FileClient

/// The release of a process that syncs a folder. It keeps running when the program is upgraded.
package struct RunningRelease: RawRepresentable, Codable, Equatable, Sendable {
    static let current = Self(rawValue: FileClient.release)
    /// That of a process whose report names none.
    fileprivate static let unnamed = Self(rawValue: "0.3.0")

    package let rawValue: String

    package init(rawValue: String) { self.rawValue = rawValue }

    /// A line for `sync status`, unless it is this program's release.
    var warnings: [String] {
        guard self != .current else { return [] }
        return [
            "release \(self.rawValue) is running, but this program is \(Self.current.rawValue); "
                + "restart it, or for a service run holdfast sync install FOLDER"
        ]
    }
}

extension KeyedDecodingContainer {
    /// Lets a derived decoder accept a report without a release.
    func decode(_ type: RunningRelease.Type, forKey key: Key) throws -> RunningRelease {
        try self.decodeIfPresent(type, forKey: key) ?? .unnamed
    }
}

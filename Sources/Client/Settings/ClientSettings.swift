import FileClient
import IORuntime
import Primitives
import Telemetry

/// What the commands of a user's machine are told, checked once.
///
/// The secret comes from the environment, from the settings file, or from a file of its own, never
/// from the command line, where every user of the machine could read it.
package struct ClientSettings: Sendable {
    package let options: FileClientOptions
    /// Certificates of the authorities that sign the edges' certificates, in PEM; nil for the
    /// system's.
    package let authorities: String?

    /// The options that every client command has, besides its own.
    package static let optionNames = [
        "config", "edges", "key", "secret-file", "ca", "jobs", "part-mib",
    ]
    /// What may stand in a settings file.
    package static let fileNames = [
        "edges", "key", "secret", "secret-file", "token", "user", "ca", "admin", "jobs",
        "part-mib",
    ]

    /// For certificates and secrets.
    private static let sideFileLimitBytes = 1 << 20

    /// Reads files through `files`, which may block.
    package init(
        _ options: ParsedOptions, variables: [String: String], files: any FileSystem
    ) throws(SettingsError) {
        let sources = try Self.sources(options, variables: variables, files: files)
        var checked = FileClientOptions(
            edges: try Self.edges(sources), try Self.credentials(sources, files))
        if let jobs = try sources.number("jobs", in: FileClientOptions.jobsRange) {
            checked.jobs = jobs
        }
        if let mebibytes = try sources.number("part-mib", in: Self.partMebibytesRange) {
            checked.partBytes = UInt64(mebibytes) << 20
        }
        checked.stateDirectory = Self.stateDirectory(variables)
        self.options = checked
        self.authorities = try sources.find("ca").map { found throws(SettingsError) in
            String(decoding: try Self.contents(found, files), as: UTF8.self)
        }
    }

    /// An access key, or the session that `holdfast login` has left if there is none.
    private static func credentials(
        _ sources: SettingSources, _ files: any FileSystem
    ) throws(SettingsError) -> FileClientOptions.Credentials {
        if sources.find("key") == nil, let token = sources.find("token") {
            return .session(Redacted(token.value))
        }
        let key = try sources.require("key").value
        guard !key.isEmpty, key.utf8.allSatisfy({ (0x21...0x7e) ~= $0 }) else {
            throw .malformed("key", value: key, wanted: "an access key")
        }
        return .accessKey(key, secret: try Self.secret(sources, files))
    }

    /// The settings file that `holdfast login` writes (XDG Base Directory Specification). Nil for a user
    /// without a home.
    package static func sessionFile(_ variables: [String: String]) -> String? {
        if let folder = variables["XDG_CONFIG_HOME"], folder.hasBytePrefix("/") {
            return folder + "/holdfast/session"
        }
        guard let home = variables["HOME"], home.hasBytePrefix("/") else { return nil }
        return home + "/.config/holdfast/session"
    }

    private static let partMebibytesRange =
        Int(
            PartPlan.partBytesRange.lowerBound >> 20)...Int(
            PartPlan.partBytesRange.upperBound >> 20)

    /// Where programs keep what should outlive them but matters to nobody else (XDG Base Directory
    /// Specification); nil for a user without a home.
    package static func stateDirectory(_ variables: [String: String]) -> String? {
        // A relative path is to be ignored, says the specification.
        if let state = variables["XDG_STATE_HOME"], state.hasBytePrefix("/") {
            return state + "/holdfast"
        }
        guard let home = variables["HOME"], home.hasBytePrefix("/") else { return nil }
        return home + "/.local/state/holdfast"
    }

    /// The admin ports of the nodes, for `status`, which needs no key.
    package static func adminAddresses(
        _ options: ParsedOptions, variables: [String: String], files: any FileSystem
    ) throws(SettingsError) -> [SocketAddress] {
        let sources = try Self.sources(options, variables: variables, files: files)
        let found = try sources.require("admin")
        var addresses: [SocketAddress] = []
        for item in SettingSources.list(found.value) {
            guard let address = EdgeAddress(item), !address.isSecure else {
                throw .malformed(found.origin, value: item, wanted: "an address host:port")
            }
            addresses.append(address.address)
        }
        return addresses
    }

    private static func sources(
        _ options: ParsedOptions, variables: [String: String], files: any FileSystem
    ) throws(SettingsError) -> SettingSources {
        let withoutFile = SettingSources(options: options, variables: variables)
        let found: SettingSources.Found
        if let config = withoutFile.find("config") {
            found = config
        } else if withoutFile.find("key") == nil, let path = Self.sessionFile(variables),
            Self.isThere(path, files)
        {
            found = SettingSources.Found(value: path, origin: "the session", strength: .file)
        } else {
            return withoutFile
        }
        let bytes = try Self.contents(found, files)
        do throws(SettingsFile.Failure) {
            let file = try SettingsFile(bytes, path: found.value, known: Self.fileNames)
            return SettingSources(options: options, variables: variables, file: file)
        } catch {
            throw .file(error, path: found.value)
        }
    }

    private static func isThere(_ path: String, _ files: any FileSystem) -> Bool {
        do throws(FileError) { return try files.status(path) != nil } catch { return false }
    }

    private static func edges(_ sources: SettingSources) throws(SettingsError) -> [EdgeAddress] {
        let found = try sources.require("edges")
        var edges: [EdgeAddress] = []
        for item in SettingSources.list(found.value) {
            guard let edge = EdgeAddress(item) else {
                throw .malformed(
                    found.origin, value: item,
                    wanted: "an edge: http://host:port, https://host:port or host:port")
            }
            if !edges.contains(edge) { edges.append(edge) }
        }
        guard edges.count <= FileClientOptions.maxEdges else {
            throw .malformed(
                found.origin, value: "a list of \(edges.count)",
                wanted: "a list of at most \(FileClientOptions.maxEdges) edges")
        }
        return edges
    }

    private static func secret(
        _ sources: SettingSources, _ files: any FileSystem
    ) throws(SettingsError) -> Redacted<String> {
        let secret = sources.find("secret")
        if let file = sources.find("secret-file"), file.strength >= secret?.strength ?? .file {
            let text = String(decoding: try Self.contents(file, files), as: UTF8.self)
            let line = text.split(whereSeparator: \.isNewline).first.map(String.init) ?? ""
            guard !line.isEmpty else {
                throw .malformed(file.origin, value: file.value, wanted: "a file with a secret")
            }
            return Redacted(line)
        }
        guard let secret else {
            throw .missing(
                "secret", option: false, variable: SettingSources.variable(for: "secret"))
        }
        return Redacted(secret.value)
    }

    private static func contents(
        _ found: SettingSources.Found, _ files: any FileSystem
    ) throws(SettingsError) -> [UInt8] {
        do throws(FileError) {
            return try files.contents(of: found.value, limit: Self.sideFileLimitBytes)
        } catch {
            throw .unreadable(found.origin, path: found.value)
        }
    }
}

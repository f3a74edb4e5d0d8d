import FileClient
import Formats
import HTTPTransport
import IORuntime
import Primitives
import Telemetry

/// The validated settings of the client commands.
///
/// The secret comes from the environment, the settings file or a separate file. It is never an
/// option, because other users of the machine can read command lines.
package struct ClientSettings: Sendable {
    package let options: FileClientOptions
    /// The trusted CA certificates in PEM, or `nil` to use the system's.
    package let authorities: String?

    /// The options that all client commands share.
    package static let optionNames = [
        "config", "edges", "key", "secret-file", "ca", "jobs", "part-mib", "upload-limit",
        "download-limit",
    ]
    /// The names that are allowed in a settings file.
    package static let fileNames = [
        "edges", "key", "secret", "secret-file", "token", "user", "ca", "admin", "jobs", "part-mib",
        "upload-limit", "download-limit",
    ]

    /// The maximum size of a settings, certificate or secret file.
    private static let sideFileLimitBytes = 1 << 20

    /// Reads the settings from the options, the environment and the settings file. Blocks.
    ///
    /// - Throws: `SettingsError` if the edges or credentials are missing, a value is invalid, or a
    ///   file can't be read.
    package init(
        _ options: ParsedOptions, variables: [String: String], files: any FileSystem
    ) throws {
        let sources = try Self.sources(options, variables: variables, files: files)
        guard sources.find("key") ?? sources.find("token") != nil else {
            throw SettingsError.notSignedIn
        }
        var checked = FileClientOptions(
            edges: try Self.edges(sources), try Self.credentials(sources, files))
        checked.jobs = try sources.number("jobs", in: FileClientOptions.jobsRange)
        if let bytes = try sources.size("part-mib", mebibytes: Self.partMebibytesRange) {
            checked.partBytes = (bytes >> 20) << 20
        }
        let minLimit = FileClientOptions.minBandwidthLimit
        checked.maxUploadBytesPerSecond = try sources.rate("upload-limit", atLeast: minLimit)
        checked.maxDownloadBytesPerSecond = try sources.rate("download-limit", atLeast: minLimit)
        checked.stateDirectory = Self.stateDirectory(variables)
        checked.http.proxies = ProxySettings(ofProcess: variables)
        self.options = checked
        self.authorities = try sources.find("ca").map { found in
            try TypedFileError.naming(found.value) {
                try TypedText.text(of: Self.contents(found, files), mayGuess: true)
            }
        }
    }

    /// Returns the access key if one is set, otherwise the session saved by `holdfast login`.
    private static func credentials(
        _ sources: SettingSources, _ files: any FileSystem
    ) throws -> FileClientOptions.Credentials {
        if sources.find("key") == nil, let token = sources.find("token") {
            return .session(Redacted(token.value))
        }
        let key = try sources.require("key").value
        guard !key.isEmpty, key.utf8.allSatisfy({ (0x21...0x7e) ~= $0 }) else {
            throw SettingsError.malformed("key", value: key, expected: "an access key ID")
        }
        return .accessKey(key, secret: try Self.secret(sources, files))
    }

    /// Returns the path of the file that `holdfast login` writes, or `nil` if there is no home
    /// directory.
    package static func sessionFile(_ variables: [String: String]) -> String? {
        Self.configurationHome(variables).map { $0 + "/holdfast/session" }
    }

    /// Returns the user's configuration directory (XDG Base Directory Specification), or `nil` if
    /// there is no home directory.
    package static func configurationHome(_ variables: [String: String]) -> String? {
        if let folder = variables["XDG_CONFIG_HOME"], folder.hasBytePrefix("/") { return folder }
        guard let home = variables["HOME"], home.hasBytePrefix("/") else { return nil }
        return home + "/.config"
    }

    private static let partMebibytesRange =
        Int(
            PartPlan.partBytesRange.lowerBound >> 20)...Int(
            PartPlan.partBytesRange.upperBound >> 20)

    /// Returns the directory for the state of resumable uploads (XDG Base Directory Specification),
    /// or `nil` if there is no home directory.
    package static func stateDirectory(_ variables: [String: String]) -> String? {
        // The specification requires relative paths to be ignored.
        if let state = variables["XDG_STATE_HOME"], state.hasBytePrefix("/") {
            return state + "/holdfast"
        }
        guard let home = variables["HOME"], home.hasBytePrefix("/") else { return nil }
        return home + "/.local/state/holdfast"
    }

    /// Reads only the admin addresses, for commands that need no credentials. Blocks.
    ///
    /// - Throws: `SettingsError` if they are missing or malformed.
    package static func adminAddresses(
        _ options: ParsedOptions, variables: [String: String], files: any FileSystem
    ) throws -> [SocketAddress] {
        let sources = try Self.sources(options, variables: variables, files: files)
        let found = try sources.require("admin")
        var addresses: [SocketAddress] = []
        for item in SettingSources.list(found.value) {
            guard let address = EdgeAddress(item), !address.isSecure else {
                throw SettingsError.malformed(found.origin, value: item, expected: "host:port")
            }
            addresses.append(address.address)
        }
        return addresses
    }

    /// Returns where settings come from, after reading the settings file. Blocks.
    package static func sources(
        _ options: ParsedOptions, variables: [String: String], files: any FileSystem
    ) throws -> SettingSources {
        let withoutFile = SettingSources(options: options, variables: variables)
        let found: SettingSources.Found
        if let config = withoutFile.find("config") {
            found = config
        } else if withoutFile.find("key") == nil, let path = Self.sessionFile(variables),
            Self.exists(path, files)
        {
            found = SettingSources.Found(value: path, origin: "the session", strength: .file)
        } else {
            return withoutFile
        }
        let bytes = try Self.contents(found, files)
        do {
            let file = try SettingsFile(bytes, path: found.value, known: Self.fileNames)
            return SettingSources(options: options, variables: variables, file: file)
        } catch {
            throw SettingsError.file(error, path: found.value)
        }
    }

    private static func exists(_ path: String, _ files: any FileSystem) -> Bool {
        do { return try files.status(path) != nil } catch { return false }
    }

    private static func edges(_ sources: SettingSources) throws -> [EdgeAddress] {
        let found = try sources.require("edges")
        var edges: [EdgeAddress] = []
        for item in SettingSources.list(found.value) {
            guard let edge = EdgeAddress(item) else {
                throw SettingsError.malformed(
                    found.origin, value: item,
                    expected: "http://host:port, https://host:port or host:port")
            }
            if !edges.contains(edge) { edges.append(edge) }
        }
        guard edges.count <= FileClientOptions.maxEdges else {
            throw SettingsError.malformed(
                found.origin, value: "\(edges.count) edges",
                expected: "at most \(FileClientOptions.maxEdges) edges")
        }
        return edges
    }

    private static func secret(
        _ sources: SettingSources, _ files: any FileSystem
    ) throws -> Redacted<String> {
        let secret = sources.find("secret")
        // If both are set, the one from the source with higher precedence wins, and on a tie the
        // file does.
        if let file = sources.find("secret-file"), file.strength >= secret?.strength ?? .file {
            let bytes = try Self.contents(file, files)
            return Redacted(
                try TypedFileError.naming(file.value) { try TypedText.secret(in: bytes) })
        }
        guard let secret else {
            throw SettingsError.missing(
                "secret", option: false, variable: SettingSources.variable(for: "secret"))
        }
        return Redacted(secret.value)
    }

    private static func contents(
        _ found: SettingSources.Found, _ files: any FileSystem
    ) throws -> [UInt8] {
        do { return try files.contents(of: found.value, limit: Self.sideFileLimitBytes) } catch {
            throw SettingsError.unreadable(found.origin, path: found.value)
        }
    }
}

import HTTPTransport
import IORuntime
import Primitives
import Settings
import SyncAgent

/// The systemd user service that keeps a folder in sync.
struct SyncUnit {
    let name: String
    private let folder: SyncedFolder
    private let registry: SyncRegistry
    private let directory: String

    private static let systemctlTimeout: Duration = .seconds(30)

    init(_ folder: SyncedFolder, _ registry: SyncRegistry) throws {
        guard let configuration = ClientSettings.configurationHome(ProgramEnvironment.variables)
        else { throw CommandError.failed("cannot find systemd's user directory: HOME is not set") }
        self.name = "holdfast-sync-\(folder.id).service"
        self.folder = folder
        self.registry = registry
        self.directory = configuration + "/systemd/user"
    }

    var path: String { self.directory + "/" + self.name }

    /// Has the proxy variables. They may contain a password, and a unit file is public.
    private var environmentFile: String { self.registry.directory(of: self.folder) + "/proxy.env" }

    /// Writes the unit file, and starts the service now and at every login.
    func install(_ options: ParsedOptions) async throws {
        guard let program = try await self.registry.withFiles({ _ in Self.program() }) else {
            throw CommandError.failed("cannot find the path of this program")
        }
        let text = self.text(program: program, options)
        let proxies = ProxySettings(ProgramEnvironment.variables).variables.map { name, value in
            "\(name)=\(Self.quoted(value).replacing("%%", with: "%"))\n"
        }
        try await self.registry.withFiles { files in
            try files.makeDirectory(self.directory)
            try files.replace(self.path, with: Array(text.utf8))
            ProgramEnvironment.keepNewFilesPrivate()
            try files.replace(self.environmentFile, with: Array(proxies.sorted().joined().utf8))
        }
        OutputLine.write("wrote \(self.path)")
        try await self.systemctl("daemon-reload")
        try await self.systemctl("try-restart", self.name)
        try await self.systemctl("enable", "--now", self.name)
        OutputLine.write("started \(self.name); see holdfast sync status")
    }

    /// Stops the service and deletes its unit file, if there is one.
    func uninstall() async throws {
        let exists = try await self.registry.withFiles { try $0.exists(self.path) }
        guard exists else { return }
        // Without a running systemd there is nothing to stop.
        do { try await self.systemctl("disable", "--now", self.name) } catch {
            ErrorLine.note("\(error)")
        }
        try await self.registry.withFiles { files in try files.remove(self.path) }
    }

    /// Returns the absolute path by which this program was called. Blocks.
    ///
    /// An upgrade moves the link `/usr/local/bin/holdfast` from `/opt/holdfast-0.3.0` to the new
    /// release. A service with the link's target would run the old one until that is deleted.
    private static func program() -> String? {
        guard let real = ProgramEnvironment.executablePath else { return nil }
        let called = CommandLine.arguments.first ?? ""
        let directories = (ProgramEnvironment.variable("PATH") ?? "").splitBytes(separator: ":")
        let candidates = called.containsByte("/") ? [called] : directories.map { "\($0)/\(called)" }
        for path in candidates.map(InitCommand.absolute)
        where ProgramEnvironment.realPath(path) == real {
            var names = path.splitBytes(separator: "/").filter { $0 != "." }
            // What ".." means depends on the links before it.
            if let last = names.lastIndex(of: "..") {
                let start = "/" + names[...last].joined(separator: "/")
                guard let resolved = ProgramEnvironment.realPath(start) else { continue }
                names = resolved.splitBytes(separator: "/") + names[(last + 1)...]
            }
            // A link such as /proc/self/exe or /dev/fd/3 means something else to each process.
            if names.first != "proc", names.first != "dev" {
                return "/" + names.joined(separator: "/")
            }
        }
        return real
    }

    private func text(program: String, _ options: ParsedOptions) -> String {
        // The service doesn't inherit this shell's variables.
        let variables = ProgramEnvironment.variables
        var settings = ["XDG_CONFIG_HOME", "XDG_STATE_HOME"].compactMap { name in
            variables[name].map { "\(name)=\($0)" }
        }
        let sources = SettingSources(options: options, variables: variables)
        for name in ["edges", "config", "ca"] {
            guard let value = sources.find(name)?.value else { continue }
            let absolute = name == "edges" ? value : InitCommand.absolute(value)
            settings.append("\(SettingSources.variable(for: name))=\(absolute)")
        }
        // The colon turns off the expansion of variables.
        let command = [":" + program, "sync", self.folder.path].map(Self.quoted)
        return """
            [Unit]
            Description=Holdfast sync of \(Self.quoted(self.folder.path))

            [Service]
            ExecStart=\(command.joined(separator: " "))
            EnvironmentFile=\(self.environmentFile.replacing("%", with: "%%"))
            \(settings.map { "Environment=\(Self.quoted($0))\n" }.joined())Restart=on-failure
            RestartSec=30
            NoNewPrivileges=yes

            [Install]
            WantedBy=default.target

            """
    }

    /// Quotes a word for a unit file (systemd.syntax(7), and "Specifiers" in systemd.unit(5)).
    private static func quoted(_ word: String) -> String {
        let escapes: [Unicode.Scalar: String] = [
            "\\": "\\\\", "\"": "\\\"", "%": "%%", "\n": "\\n", "\r": "\\r",
        ]
        return "\"" + word.unicodeScalars.map { escapes[$0] ?? String($0) }.joined() + "\""
    }

    private func systemctl(_ arguments: String...) async throws {
        let environment = self.registry.environment
        let command = ChildCommand(program: "systemctl", arguments: ["--user"] + arguments)
        let process = try await environment.start(command)
        let status = await process.exitStatus(by: environment.now + Self.systemctlTimeout)
        guard status == .exited(0) else {
            throw CommandError.failed(
                "systemctl \(command.arguments.joined(separator: " ")) failed: "
                    + (status?.description ?? "timed out"))
        }
    }
}

import CLinux
import Glibc
import Primitives

/// The arguments, environment variables and properties of this process.
public enum ProgramEnvironment {
    /// The command-line arguments, without the program name.
    public static var arguments: [String] { Array(CommandLine.arguments.dropFirst()) }

    public static func variable(_ name: String) -> String? {
        getenv(name).map { String(cString: $0) }
    }

    /// All environment variables.
    public static var variables: [String: String] {
        var variables: [String: String] = [:]
        var next = holdfast_environment()
        while let entry = next.pointee {
            let parts = String(cString: entry).splitBytes(
                separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            if parts.count == 2 { variables[String(parts[0])] = String(parts[1]) }
            next += 1
        }
        return variables
    }

    /// The working directory, or `nil` if it has been removed.
    public static var currentDirectory: String? {
        withUnsafeTemporaryAllocation(of: CChar.self, capacity: Int(PATH_MAX)) { buffer in
            getcwd(buffer.baseAddress, buffer.count).map { String(cString: $0) }
        }
    }

    /// The path of this process's executable.
    public static var executablePath: String? { Self.realPath("/proc/self/exe") }

    /// Returns an absolute path without symbolic links, or `nil` if nothing is there. Blocks.
    public static func realPath(_ path: String) -> String? {
        realpath(path, nil).map { path in
            defer { free(path) }
            return String(cString: path)
        }
    }

    /// The machine's host name, in lower case.
    public static var hostName: String {
        var name = [CChar](repeating: 0, count: 256)
        let result = gethostname(&name, name.count - 1)
        invariant(result == 0, "gethostname failed")
        return String(repairing: name.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)))
            .lowercased()
    }

    /// The IP addresses of the machine's network interfaces, as bytes.
    public static var interfaceAddresses: [[UInt8]] {
        var list: UnsafeMutablePointer<ifaddrs>?
        guard getifaddrs(&list) == 0, let first = list else { return [] }
        defer { freeifaddrs(first) }
        return sequence(first: first) { $0.pointee.ifa_next }.compactMap { interface in
            guard let address = interface.pointee.ifa_addr else { return nil }
            let raw = UnsafeRawPointer(address)
            switch Int32(address.pointee.sa_family) {
            case AF_INET:
                return withUnsafeBytes(of: raw.load(as: sockaddr_in.self).sin_addr, Array.init)
            case AF_INET6:
                return withUnsafeBytes(of: raw.load(as: sockaddr_in6.self).sin6_addr, Array.init)
            default: return nil
            }
        }
    }

    /// The ID of the running kernel, which all containers of a machine share.
    public static var bootID: String? { Self.kernelText("/proc/sys/kernel/random/boot_id") }

    /// Returns the first 16 KiB of a file in `/proc` or `/sys`, without the last newline.
    static func kernelText(_ path: String) -> String? {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return nil }
        defer { close(file) }
        var text = [UInt8](repeating: 0, count: 16 << 10)
        let count = read(file, &text, 16 << 10)
        return count > 0 ? String(repairing: text[..<(count - 1)]) : nil
    }

    public static var processID: Int32 { getpid() }

    /// Whether the process runs in a container, by the traces of Docker, Podman and Kubernetes.
    public static var isContainer: Bool {
        Self.processID == 1
            || ["container", "KUBERNETES_SERVICE_HOST"].contains { Self.variable($0) != nil }
            || ["/.dockerenv", "/run/.containerenv"].contains {
                var found = stat()
                return stat($0, &found) == 0 && found.st_mode & S_IFMT == S_IFREG
            }
    }

    /// The file system, for the few small reads that come before a command's work.
    public static var files: any FileSystem { PosixFileSystem() }

    /// The CPU time used by all threads of the process.
    public static var processorTime: Duration {
        var time = timespec()
        let result = clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time)
        invariant(result == 0, "clock_gettime failed")
        return .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec)
    }

    /// The number of CPUs that the process's affinity mask and cgroup quota allow, at least 1.
    public static var processorCount: Int {
        let quota = Self.processorQuota(reading: Self.kernelText)
        return max(1, min(Int(holdfast_allowed_processors()), quota ?? .max))
    }

    /// Returns the lowest CPU quota of the process's cgroup and its ancestors in CPUs, rounded up,
    /// or `nil` if they have none. See cgroups(7).
    ///
    /// - Parameter text: Returns the content of a file, or `nil` if it can't be read.
    public static func processorQuota(reading text: (String) -> String?) -> Int? {
        Self.cgroupDirectories(of: "cpu", reading: text).compactMap { directory -> Int? in
            // Version 2 has the quota and the period in one file, and version 1 in two. No limit is
            // `max` or -1, which is dropped here, so that only the period is left.
            let numbers = ["/cpu.max", "/cpu.cfs_quota_us", "/cpu.cfs_period_us"]
                .flatMap { text(directory + $0)?.splitBytes(separator: " ") ?? [] }
                .compactMap { Int($0) }.filter { $0 > 0 }
            return numbers.count == 2 ? (numbers[0] - 1) / numbers[1] + 1 : nil
        }.min()
    }

    /// The machine's memory, and the limit of the process's cgroup, if any.
    public static var memory: (machineBytes: Int, cgroupBytes: Int?) {
        let machineBytes = sysconf(Int32(_SC_PHYS_PAGES)) * sysconf(Int32(_SC_PAGESIZE))
        return (machineBytes, Self.memoryLimit(reading: Self.kernelText))
    }

    /// Like `processorQuota`, for memory in bytes. Version 1 states a huge number for no limit.
    public static func memoryLimit(reading text: (String) -> String?) -> Int? {
        Self.cgroupDirectories(of: "memory", reading: text).flatMap { directory in
            ["/memory.max", "/memory.high", "/memory.limit_in_bytes"]
                .compactMap { text(directory + $0).flatMap { Int($0) } }
        }.min()
    }

    /// Returns the directories of the process's cgroup and its ancestors.
    private static func cgroupDirectories(
        of controller: String, reading text: (String) -> String?
    ) -> [String] {
        var directories: [String] = []
        for line in text("/proc/self/cgroup")?.splitBytes(separator: "\n") ?? [] {
            let parts = line.splitBytes(
                separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            // Version 2 lists no controllers.
            guard parts.count == 3,
                parts[1].isEmpty || parts[1].splitBytes(separator: ",").contains(controller[...])
            else { continue }
            var directory = parts[1].isEmpty ? "/sys/fs/cgroup" : "/sys/fs/cgroup/\(controller)"
            // A container may see its own cgroup at the root, and nothing at the listed path.
            for name in [""] + parts[2].splitBytes(separator: "/").map({ "/\($0)" }) {
                directory += name
                directories.append(directory)
            }
        }
        return directories
    }

    /// Sets the umask so that only the owner can access new files. A data directory holds keys.
    public static func keepNewFilesPrivate() { umask(0o077) }

    /// Gives a file that root has written to the owner of a directory, by default its own, who must
    /// be able to read it. Does nothing for other users. Blocks.
    ///
    /// - Throws: `FileError` if the owner can't be read or set.
    public static func giveToDirectoryOwner(
        _ path: String, of directory: String? = nil
    ) throws(FileError) {
        guard geteuid() == 0 else { return }
        var status = stat()
        let directory =
            directory ?? path.lastByteIndex(of: "/").map { String(path[...$0]) } ?? "."
        guard stat(directory, &status) == 0, lchown(path, status.st_uid, status.st_gid) == 0 else {
            throw FileError(call: "lchown", path: path, errno: errno)
        }
    }

    /// Makes a process of root continue as the owner of `path`, if that exists, so that the owner
    /// can use the files that it creates there.
    ///
    /// - Throws: `FileError` if the user can't be changed.
    public static func becomeOwner(of path: String) throws(FileError) {
        var status = stat()
        guard geteuid() == 0, stat(path, &status) == 0, status.st_uid != 0 else { return }
        guard setgroups(0, nil) == 0, setgid(status.st_gid) == 0, setuid(status.st_uid) == 0 else {
            throw FileError(call: "setuid", path: path, errno: errno)
        }
    }

}

/// Process-wide tuning of resource limits.
public enum ResourceLimits {
    /// Raises the limit on open files to the hard limit and returns it, or `nil` on failure.
    @discardableResult
    public static func raiseDescriptorLimit() -> UInt64? {
        var limit: UInt64 = 0
        return holdfast_raise_descriptor_limit(&limit) == 0 ? limit : nil
    }

    /// Halves the free memory that the allocator may keep for single threads, since
    /// `Environment.releaseFreeMemory` can't return that part.
    public static func limitThreadCaches() { holdfast_limit_thread_caches(16 << 20) }
}

import IORuntime
import Testing

struct ProcessorQuotaTests {
    /// The content of `/proc/self/cgroup`, the files in `/sys/fs/cgroup`, and the CPUs they allow.
    private static let cases: [(String, [String: String], Int?)] = [
        ("0::/", ["cpu.max": "400000 100000"], 4),
        ("0::/", ["cpu.max": "max 100000"], nil),
        ("0::/", ["cpu.max": "5000 100000"], 1),
        ("0::/", ["cpu.max": "125000 50000"], 3),
        // Only an ancestor has a quota, or it has the lower one.
        ("0::/a/b", ["a/cpu.max": "200000 100000", "a/b/cpu.max": "max 100000"], 2),
        ("0::/a/b", ["a/cpu.max": "200000 100000", "a/b/cpu.max": "800000 100000"], 2),
        // containerd's names contain colons.
        ("0::/a.slice:cri:1", ["a.slice:cri:1/cpu.max": "300000 100000"], 3),
        // Version 1 beside version 2, in a container that sees its cgroup at the root.
        (
            "3:cpuset:/\n2:cpuacct,cpu:/docker/1\n0::/",
            ["cpu/cpu.cfs_quota_us": "150000", "cpu/cpu.cfs_period_us": "100000"], 2
        ),
        ("1:cpu:/", ["cpu/cpu.cfs_quota_us": "-1", "cpu/cpu.cfs_period_us": "100000"], nil),
        ("3:cpuset:/a", ["cpu/a/cpu.cfs_quota_us": "1", "cpu/a/cpu.cfs_period_us": "1"], nil),
        // A sandbox hides the files, or they make no sense.
        ("0::/a", [:], nil),
        ("nonsense", ["cpu.max": "100000 100000"], nil),
        ("0::/", ["cpu.max": "100000 0"], nil),
        ("0::/", ["cpu.max": "9223372036854775807 1"], Int.max),
    ]

    @Test(arguments: cases.indices)
    func `the quota is the lowest along the cgroup's path, rounded up`(index: Int) {
        let (groups, files, expected) = Self.cases[index]
        let quota = ProgramEnvironment.processorQuota { path in
            path == "/proc/self/cgroup"
                ? groups : files.first { path == "/sys/fs/cgroup/" + $0.key }?.value
        }
        #expect(quota == expected)
    }
}

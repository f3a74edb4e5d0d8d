import ChaosKit
import Foundation
import Testing

/// WebDAV programs and sync clients.
extension ClusterTests {
    @Test(
        .enabled(
            if: ["litmus", "cadaver", "rclone", "nextcloudcmd", "owncloudcmd"].allSatisfy {
                FileManager.default.isExecutableFile(atPath: "/usr/bin/\($0)")
            },
            "SKIPPED: NO WEBDAV CLIENTS: ops/packages test could not install them")
    )
    func `programs that people have work with drives`() async throws {
        try await withCluster { fixture in
            let plan = fixture.cluster.plan
            let said = try await fixture.run(
                "/usr/bin/env", ["python3", clients + "/webdav.py", plan.program, plan.directory])
            #expect(said == "drives work by WebDAV\n")
        }
    }

    @Test(
        .enabled(
            if: ["nextcloudcmd", "owncloudcmd"].allSatisfy {
                FileManager.default.isExecutableFile(atPath: "/usr/bin/\($0)")
            },
            "SKIPPED: NO SYNC CLIENTS: ops/packages test could not install them")
    )
    func `a sync client that somebody overtakes loses nothing`() async throws {
        try await withCluster { fixture in
            let plan = fixture.cluster.plan
            let said = try await fixture.run(
                "/usr/bin/env",
                ["python3", clients + "/dav_races.py", plan.program, plan.directory])
            #expect(said == "sync clients lose no race\n")
        }
    }

    @Test(
        .enabled(
            if: getuid() == 0 && FileHandle(forUpdatingAtPath: "/dev/fuse") != nil
                && FileManager.default.isExecutableFile(atPath: "/sbin/mount.davfs"),
            "SKIPPED: NO MOUNTS: the test needs root, /dev/fuse and davfs2"))
    func `a drive that davfs2 has mounted works like a disk`() async throws {
        try await withCluster { fixture in
            let plan = fixture.cluster.plan
            let said = try await fixture.run(
                "python3", [clients + "/mounted_drive.py", plan.program, plan.directory])
            #expect(said == "a mounted drive works like a disk\n")
        }
    }

    @Test(
        .enabled(
            if: FileManager.default.isExecutableFile(atPath: "/usr/bin/nextcloudcmd"),
            "SKIPPED: NO SYNC CLIENT: install nextcloud-desktop-cmd"))
    func `no text is lost between devices that sync while others write`() async throws {
        try await withCluster { fixture in
            let plan = fixture.cluster.plan
            let script = ["python3", clients + "/devices.py", plan.program, plan.directory]
            // Each of these has once lost a text.
            for seed in ["1", "2", "5"] {
                let said = try await fixture.run("/usr/bin/env", script + ["--seed", seed])
                #expect(said == "no text is lost, and the devices agree\n")
            }
        }
    }

    @Test(
        .enabled(
            if: FileManager.default.isExecutableFile(atPath: "/usr/bin/nextcloudcmd"),
            "SKIPPED: NO SYNC CLIENT: install nextcloud-desktop-cmd"))
    func `sync clients ask for what has changed, and send only that`() async throws {
        try await withCluster { fixture in
            let plan = fixture.cluster.plan
            let script = clients + "/sync_costs.py"
            let said = try await fixture.run(
                "/usr/bin/env", ["python3", script, plan.program, plan.directory])
            #expect(said == "clients ask for what has changed, and send only that\n")
        }
    }
}

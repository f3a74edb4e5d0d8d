import Formats
import SimulatedAPI
import TestSupport
import Testing

@Suite struct SetupTests {
    @Test(.ci) func `only a copy of the newest master key counts as saved`() throws {
        try RoleFixture.run { fixture in
            let ada = fixture[.administrator]
            let setup = try await ada.get("cluster/setup")
            setup.has(["certificate": false, "backup": false, "master_key_saved": false])
            try await ada.expect(400, "PATCH cluster/setup", ["saved_master_key": "yes"])

            let other = String(repeating: "0", count: 32)
            try await ada.expect(204, "PATCH cluster/setup", ["saved_master_key": .text(other)])
            try await ada.get("cluster/setup").has(["master_key_saved": false])

            let newest = setup.string("master_key")
            try await ada.expect(204, "PATCH cluster/setup", ["saved_master_key": .text(newest)])
            try await ada.expect(204, "PATCH policy", ["directory": false])
            try await ada.get("cluster/setup").has(["master_key_saved": true])
        }
    }
}

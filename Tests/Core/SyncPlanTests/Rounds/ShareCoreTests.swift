import SyncPlan
import Testing

struct ShareCoreTests {
    private let plans = ShareRecord(id: "ben:2", name: "Plans")
    private let names = ["ben:2": "Plans"]

    /// Returns the effects of the last input.
    private func effects(_ inputs: ShareCore.Input...) -> [ShareCore.Effect] {
        var (core, effects) = (ShareCore(), [ShareCore.Effect]())
        for input in inputs {
            effects = []
            core.step(input, into: &effects)
        }
        return effects
    }

    @Test func `a revoked share's agent stops before its folder is removed`() {
        #expect(
            self.effects(.listed(.init(cleared: [self.plans]))) == [
                .suspendAgents([self.plans]), .retire(self.plans), .survey(names: [:]),
            ])
    }

    @Test func `a share that is granted again keeps its folder`() {
        #expect(
            self.effects(.listed(.init(names: self.names, cleared: [self.plans]))) == [
                .suspendAgents([]), .survey(names: self.names),
            ])
    }

    @Test(arguments: [false, true])
    func `an unlisted share has an agent only if it is marked as revoked`(isRevoked: Bool) {
        let effects = self.effects(
            .listed(.init(revoked: isRevoked ? ["ben:2"] : [])),
            .surveyed(ShareSurvey(records: [self.plans], marked: ["ben:2"]), excluded: []))
        #expect(effects.first == .setAgents(isRevoked ? [self.plans] : []))
    }

    @Test func `a shared folder is created, and a shared file is looked up only once`() {
        let listed = ShareCore.Input.listed(.init(names: self.names))
        let empty = ShareCore.Input.surveyed(ShareSurvey(), excluded: [])
        #expect(self.effects(listed, empty) == [.lookUp(id: "ben:2")])
        #expect(
            self.effects(listed, empty, .lookedUp(id: "ben:2", .folder)) == [
                .create(id: "ben:2", name: "Plans", names: self.names)
            ])
        #expect(
            self.effects(listed, empty, .lookedUp(id: "ben:2", .file), listed, empty).first
                == .setAgents([]))
    }
}

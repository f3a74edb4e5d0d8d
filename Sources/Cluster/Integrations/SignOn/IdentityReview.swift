import Catalog
import ClusterClient
import IORuntime
import MetaNode
import OrderedStorage
import Primitives
import Synchronization
import Telemetry

/// Warns and suspends this group's users who haven't signed in at the provider for too long, and
/// watches the provider meanwhile. `User.reviewed` has the rules.
struct IdentityReview: LeaderDuty {
    static let name = "identity review"
    private let lead: LeaderContext
    private let integrations: Integrations
    /// The user after whom the next step continues, or `nil` to start over.
    private var last: UserName?
    /// Whether the latest pass has found a user to review, or `nil` before the first.
    private var hasFoundUsers: Bool?
    private var probed: (time: Timestamp, problem: String?)?
    /// The first warning about a user since the review last started over.
    private var warning: String?

    private static let pause: Duration = .seconds(30)
    /// The pause between pages. A pass over 250,000 users takes eight minutes.
    private static let busyPause: Duration = .seconds(2)
    /// The pause between probes of a provider that works. Each is a refused code in its log.
    private static let probePause: Duration = .seconds(900)
    private static let timeout: Duration = .seconds(20)
    private static let usersPerEntry = 16

    init(_ lead: LeaderContext, _ integrations: Integrations) {
        self.lead = lead
        self.integrations = integrations
    }

    mutating func defaultPause() -> Duration { Self.pause }

    mutating func step() async throws(StoreError) -> Duration? {
        if self.last == nil, self.hasFoundUsers == false, await self.isSignOnOff() { return nil }
        guard let reading = await self.lead.reading else { return nil }
        let found = try await self.lead.read { [last] (view) throws(StoreError) in
            (try view.users.page(after: last), try view.clock(at: reading))
        }
        guard let (page, clock) = found else { return nil }
        let users = page.items.filter { $0.identity?.isSuspended == false && !$0.isRemoved }
        if self.last == nil {
            self.hasFoundUsers = false
            self.warning = nil
        }
        self.last = page.next
        if !users.isEmpty { self.hasFoundUsers = true }
        do {
            if !users.isEmpty { try await self.review(users, by: clock) }
            if page.next == nil {
                // A group without such users no longer probes.
                self.report(self.hasFoundUsers == true ? self.probed?.problem ?? self.warning : nil)
            }
        } catch SignOnError.notConfigured {
            self.report(nil)
        } catch {
            self.lead.logger.warning("cannot review linked identities", ["reason": "\(error)"])
        }
        return page.next == nil ? nil : Self.busyPause
    }

    /// Returns whether it is known that nobody can link an identity.
    private func isSignOnOff() async -> Bool {
        do {
            let config = try await self.lead.cluster.config(deadline: self.lead.now + Self.timeout)
            return SignOnSettings(config[.signOn]) == nil
        } catch { return false }
    }

    private mutating func review(_ users: [User], by clock: GroupClock) async throws {
        let (meta, deadline) = (self.lead.meta, self.lead.now + Self.timeout)
        let provider: IdentityProvider
        do {
            provider = try await IdentityProvider(self.integrations, on: meta, deadline: deadline)
        } catch {
            // Nobody can sign in, so this is an outage. A maximum age of 0 withdraws no warning.
            self.probed = nil
            await self.change(users, maxAge: .zero, isUp: false, by: clock)
            throw error
        }
        let maxAge = provider.settings.maxAge
        let isDue = users.contains {
            $0.reviewed(maxAge: maxAge, isProviderUp: true, by: clock) != $0
        }
        // Nothing happens to a user on the strength of an old probe.
        let isFresh = self.probed.map {
            $0.problem == nil && (.zero..<Self.probePause).contains(clock.age(of: $0.time))
        }
        if isFresh != true || isDue {
            var problem: String?
            do { try await provider.probe() } catch { problem = "\(error)" }
            self.probed = (clock.time, problem)
            if problem != nil { self.report(problem) }
        }
        for user in users where self.warning == nil {
            self.warning = Self.describeRisk(to: user, at: provider)
        }
        await self.change(users, maxAge: maxAge, isUp: self.probed?.problem == nil, by: clock)
    }

    /// Returns what a user will lose although they sign in, unless an administrator acts.
    private static func describeRisk(to user: User, at provider: IdentityProvider) -> String? {
        guard let identity = user.identity, !user.isDisabled else { return nil }
        if let last = user.lastSignIn, last > identity.signedIn, !identity.keepsPassword,
            !provider.trustsMaxAge
        {
            return "\(user.name) will be suspended, because their sign-in had no auth_time. "
                + "If the provider can't send it, set trust_max_age=on"
        }
        let hasRoles = identity.grantsAdministrator || !identity.teams.isEmpty
        guard hasRoles, identity.groupsConfirmed < identity.signedIn else { return nil }
        return "\(user.name) will lose their roles, because their sign-in had no array of groups. "
            + "Check groups_claim"
    }

    /// Proposes the reviews that change a user.
    private func change(_ users: [User], maxAge: Duration, isUp: Bool, by clock: GroupClock) async {
        let meta = self.lead.meta
        let due = users.filter { $0.reviewed(maxAge: maxAge, isProviderUp: isUp, by: clock) != $0 }
        var rest = due[...]
        while !rest.isEmpty {
            let batch = rest.prefix(Self.usersPerEntry)
            rest = rest.dropFirst(batch.count)
            let seconds = UInt32(clamping: maxAge.components.seconds)
            let commands = batch.map {
                AnyCommand(
                    ReviewIdentity(
                        of: $0.name, maxAgeSeconds: seconds, isProviderUp: isUp, auditsTeams: true
                    ))
            }
            guard await self.lead.propose(commands, isUrgent: true) != nil else { return }
            for user in batch {
                await ProviderSignIn.unlist(user, on: meta, deadline: self.lead.now + Self.timeout)
            }
        }
    }

    func end() async { self.report(nil) }

    private func report(_ problem: String?) {
        self.lead.reports.signOnProblems.withLock { $0[self.lead.group] = problem }
    }
}

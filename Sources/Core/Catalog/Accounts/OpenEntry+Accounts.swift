import OrderedStorage
import Primitives

extension OpenEntry {
    var outbox: MailOutbox { MailOutbox(entry: self) }

    func set(_ user: User) throws(StoreError) {
        try self.set(Tables.users[user.name], to: user.consistent)
        self.wakeClients(of: user.name)
        self.invalidateAccess(to: user.name.drive)
    }

    func set(_ team: Team) throws(StoreError) { try self.set(Tables.teams[team.name], to: team) }

    func set(_ factor: TwoFactor?, of user: UserName) throws(StoreError) {
        try self.set(Tables.twoFactors[user], to: factor)
    }

    /// Wakes a user's long polls and WebSockets, which then check their credentials again.
    func wakeClients(of user: UserName) { self.invalidate(.drive(user.drive)) }

    /// Makes the listeners of a user, or of a team's members, read their shares, drives and
    /// notifications again.
    func invalidateAccount(of name: UserName) {
        self.wakeClients(of: name)
        self.invalidate(.account(of: name))
    }
}

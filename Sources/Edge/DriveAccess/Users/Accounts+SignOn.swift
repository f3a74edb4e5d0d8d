import Catalog

/// Identities at the provider of single sign-on.
extension Accounts {
    /// Removes a user's identity, if they have one. See `UnlinkIdentity`.
    ///
    /// - Throws: `.noSuchUser`.
    package func unlinkIdentity(of name: UserName) async throws {
        try await self.requireUser(name)
        guard let identity = try await self.find(UserQuery(name))?.identity else { return }
        for team in identity.teams { try await self.setRole(nil, of: name, in: team) }
        try await self.audit(.identityUnlinked, name: name.text, in: [name.drive])
        guard try await self.submit(UnlinkIdentity(of: name)) == .userChanged else {
            throw AccountError.noSuchUser(name)
        }
    }

    /// Throws `.noSuchUser`, or `.noPassword` unless the user may have a password.
    func requirePasswordUser(_ name: UserName) async throws {
        guard let user = try await self.find(UserQuery(name)), !user.isRemoved else {
            throw AccountError.noSuchUser(name)
        }
        guard user.mayUsePassword(whenAllowed: try await self.config().allowsPasswords) else {
            throw AccountError.noPassword
        }
    }
}

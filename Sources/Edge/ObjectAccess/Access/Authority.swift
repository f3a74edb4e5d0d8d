/// With whose rights an edge acts.
package enum Authority: Sendable {
    /// A user's, for as long as the checks of the authorization pass.
    case request(Authorization)
    /// The system's own. No credential is behind the work, so none can be revoked.
    case system

    /// Adds the check of a permission to the request. See `Authorization.require`.
    package func require(_ check: @escaping Authorization.Check) -> Authorization.Requirement? {
        guard case .request(let authorization) = self else { return nil }
        return authorization.require(check)
    }

    package func release(_ requirement: Authorization.Requirement?) {
        if case .request(let authorization) = self { authorization.release(requirement) }
    }

    /// Repeats the request's checks if they are due. See `Authorization.validate`.
    package func validate() async throws {
        if case .request(let authorization) = self { try await authorization.validate() }
    }
}

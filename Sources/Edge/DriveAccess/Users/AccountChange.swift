import Catalog

/// An administrator's change to an account. The audit log stores it after the account's name and a
/// colon.
///
/// Raw values never change.
package enum AccountChange: String {
    case created
    case promoted
    case demoted
    case disabled
    case enabled
    case profile
    case quota
    case buckets
    case branding
    case directoryOn = "directory-on"
    case directoryOff = "directory-off"
    case memberLinksOn = "member-links-on"
    case memberLinksOff = "member-links-off"
    case twoFactorRequired = "two-factor-required"
    case twoFactorOptional = "two-factor-optional"

    static func all(in changes: UserChanges) -> [AccountChange] {
        var noted: [AccountChange] = []
        if let isAdministrator = changes.isAdministrator {
            noted.append(isAdministrator ? .promoted : .demoted)
        }
        if let isDisabled = changes.isDisabled { noted.append(isDisabled ? .disabled : .enabled) }
        if changes.mayCreateBuckets != nil { noted.append(.buckets) }
        if changes.displayName != nil || changes.email != nil { noted.append(.profile) }
        return noted
    }

    static func text(_ changes: [AccountChange], of account: String) -> String {
        account + ":" + changes.map(\.rawValue).joined(separator: ",")
    }

    /// Splits the output of `text(_:of:)` into the account and its changes.
    package static func parse(_ text: String) -> (account: String, changes: [AccountChange]) {
        let parts = text.split(separator: ":", maxSplits: 1)
        guard parts.count == 2 else { return (text, []) }
        let changes = parts[1].split(separator: ",").compactMap { Self(rawValue: String($0)) }
        return (String(parts[0]), changes)
    }
}

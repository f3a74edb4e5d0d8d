/// An administrator's change to an account. The audit log stores it after the account's name and a
/// colon.
///
/// Raw values never change.
enum AccountChange: String {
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

    static func text(_ changes: [AccountChange], of account: String) -> String {
        guard !changes.isEmpty else { return account }
        return account + ":" + changes.map(\.rawValue).joined(separator: ",")
    }

    /// Splits the output of `text(_:of:)` into the account and its changes.
    static func parse(_ text: String) -> (account: String, changes: [AccountChange]) {
        let parts = text.split(separator: ":", maxSplits: 1)
        guard parts.count == 2 else { return (text, []) }
        let changes = parts[1].split(separator: ",").compactMap { Self(rawValue: String($0)) }
        return (String(parts[0]), changes)
    }
}

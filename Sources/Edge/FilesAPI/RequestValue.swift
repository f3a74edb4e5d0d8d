import Catalog
import ClusterClient
import DriveAccess
import Formats
import Gateway
import Primitives

/// Validates the values in requests. Each function throws 400 with the field's name.
enum RequestValue {
    private static let defaultMaxBytes = 4_096

    /// The limits of strings that differ from the default. A name has one limit in all requests.
    private static let maxBytes: [String: Int] = [
        "path": 1 << 14, "blocks": .max, "csv": .max, "logo": .max, "ETag": 128,
        "username": 256, "token": 256, "secret": 256, "code": 64,
        "password": 1_024, "current_password": 1_024, "invitation": BearerToken.textBytes,
        "label": CatalogLimits.userLabelBytes, "route": SignOnFlow.maxURLBytes,
        "prefix": CatalogLimits.objectKeyBytes.upperBound,
    ]

    /// The limits of arrays.
    private static let maxEntries: [String: Int] = [
        "changes": 1_000, "files": 1_000, "ids": Inbox.maxEntries, "to": QueueMail.maxRecipients,
        "chunks": Int(CatalogLimits.partsPerUpload), "parts": Int(CatalogLimits.partsPerUpload),
        "items": CatalogLimits.itemsPerSelection, "new_folders": CatalogLimits.itemDepth - 1,
        "included": PhotoFolders.maxCount, "excluded": PhotoFolders.maxCount,
        "shared_with": CatalogLimits.grantsPerItem, "users": CatalogLimits.grantsPerItem,
    ]

    /// Checks the length of every string and array in a body, which bounds the cost of decoding it.
    static func checkLimits(of value: JSONValue, named name: String = "body") throws {
        switch value {
        case .null, .bool, .number, .encodedObject: break
        case .text(let text):
            try self.check(text, name, maxBytes: self.maxBytes[name] ?? self.defaultMaxBytes)
        case .array(let values):
            if let limit = self.maxEntries[name], values.count > limit {
                throw Refusal.invalid(name, "\(name) can have at most \(limit) entries")
            }
            for value in values { try self.checkLimits(of: value, named: name) }
        case .object(let members):
            for member in members { try self.checkLimits(of: member.value, named: member.name) }
        }
    }

    static func check(_ text: String?, _ name: String, maxBytes: Int) throws {
        guard text?.utf8.count ?? 0 <= maxBytes else {
            throw Refusal.invalid(name, "\(name) must be at most \(maxBytes) bytes long")
        }
    }

    /// Returns a string that is safe to show on other users' screens and terminals.
    static func label(_ text: String?, _ name: String) throws -> String? {
        try self.check(text, name, maxBytes: CatalogLimits.userLabelBytes)
        let isShown = text?.unicodeScalars.allSatisfy { $0.properties.generalCategory != .control }
        guard isShown ?? true else {
            throw Refusal.invalid(name, "\(name) must be one line without control characters")
        }
        return text.map { InvisibleText.matches($0) ? "" : $0 }
    }

    /// Returns a media type. An empty string counts as missing.
    static func mediaType(_ text: String?, _ name: String) throws -> String? {
        try self.check(text, name, maxBytes: CatalogLimits.mediaTypeBytes)
        guard let text, !text.isEmpty else { return nil }
        // The value becomes a header whenever the file is served.
        guard text.utf8.allSatisfy({ (0x20...0x7e).contains($0) }) else {
            throw Refusal.invalid(name, "\(name) must be a media type such as text/plain")
        }
        return text
    }

    /// Parses the name of a character encoding.
    static func encoding(_ text: String?) throws -> TextEncoding? {
        guard let text else { return nil }
        guard let encoding = TextEncoding(label: text.utf8) else {
            throw Refusal.invalid("encoding", "encoding must be a name such as windows-1251")
        }
        return encoding
    }

    /// Returns an ISO 8601 time in nanoseconds since 1970.
    static func time(_ text: String?, _ name: String) throws -> Int64? {
        guard let text else { return nil }
        guard let time = ISOTime.nanoseconds(of: text) else {
            throw Refusal.invalid(name, "\(name) must be a time such as 2026-11-20T09:00:00Z")
        }
        return time
    }

    static func role(_ word: String) throws -> DriveRole {
        guard let role = DriveRole.allCases.first(where: { "\($0)" == word }) else {
            let roles = DriveRole.allCases.map { "\($0)" }.joined(separator: ", ")
            throw Refusal.invalid("role", "role must be one of \(roles)")
        }
        return role
    }

    static func bucket(_ text: String, _ name: String) throws -> BucketName {
        guard let bucket = BucketName(text), !bucket.isAddress else {
            throw Refusal.invalid(
                name, "Enter a bucket name such as my-app: 3 to 63 of a-z, 0-9, . and -")
        }
        return bucket
    }

    /// Returns the beginning of object keys. By default it is empty.
    static func keyPrefix(_ text: String?) throws -> String {
        let prefix = text ?? ""
        guard !prefix.hasByteSuffix("*"), !prefix.hasBytePrefix("/") else {
            throw Refusal.invalid(
                "prefix", "Enter a prefix such as logs/, without * or a leading /")
        }
        return prefix
    }

    static func user(_ text: String, _ name: String = "username") throws -> UserName {
        guard let user = UserName(typed: text) else {
            throw Refusal.invalid(name, "Enter a \(name) such as ada: \(UserName.rule)")
        }
        return user
    }

    static func required<Value>(_ value: Value?, _ name: String) throws -> Value {
        guard let value else { throw Refusal.missing(name) }
        return value
    }

    /// Refuses a field that would have no effect.
    ///
    /// - Parameter reason: When it has none, such as `together with path`.
    static func refuse<Value>(_ value: Value?, _ name: String, _ reason: String) throws {
        guard value == nil else { throw Refusal.invalid(name, "\(name) can't be used \(reason)") }
    }
}

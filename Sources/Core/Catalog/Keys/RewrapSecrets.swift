import OrderedStorage
import Primitives
import Wire

/// Replaces secrets with copies wrapped by the current master key.
package struct RewrapSecrets: Command {
    package static let rules = CommandRules(
        tag: 193, scope: .anyGroup, proposer: .leader, isIdempotent: true)

    /// At most `CatalogLimits.secretsPerCommand`.
    package let secrets: [RewrappedSecret]
    package init(_ secrets: [RewrappedSecret]) { self.secrets = secrets }

    package enum Outcome: CommandOutcome {
        /// `count` secrets were replaced. The others had changed since they were read.
        case secretsRewrapped(count: UInt32)

        package func encode(into writer: inout ByteWriter) {
            switch self {
            case .secretsRewrapped(let count): writer.write(tag: 195) { $0.write(count) }
            }
        }

        package init(from reader: inout ByteReader) throws(FormatError) {
            guard try reader.read(UInt8.self) == 195 else { throw reader.unknownOutcome }
            self = .secretsRewrapped(count: try reader.read())
        }
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        var keys = try entry.view.masterKeys()
        var count: UInt32 = 0
        for secret in self.secrets {
            guard let wrapping = keys.wrapping,
                WrappedSecret.masterKey(of: secret.new) == wrapping,
                try entry.secrets.replace(secret)
            else { continue }
            keys.count(secret.old, isAdded: false)
            keys.count(secret.new, isAdded: true)
            count += 1
        }
        if count > 0 { entry.secrets.setMasterKeys(keys) }
        return .secretsRewrapped(count: count)
    }
}

extension RewrapSecrets: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.writeMessages(self.secrets) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            try reader.readMessages(field: "secrets", limit: CatalogLimits.secretsPerCommand))
    }
}

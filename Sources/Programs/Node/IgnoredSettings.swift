import Catalog
import IORuntime
import Primitives
import Settings
import Telemetry

/// Finds the settings that an operator has given, and that have no effect on this node.
///
/// They are warnings, not errors, because nodes with different roles may share one file of
/// settings. What depends on the cluster's state is in `InitialValueReview` and `AddressBook`.
package struct IgnoredSettings: Sendable {
    /// The settings of `holdfast server` that aren't in `NodeSetting.all`.
    private static let ownNames = ["data", "identity", "join"]

    private let options: NodeOptions
    private let sources: SettingSources
    private let configuration: NodeConfiguration

    /// - Parameter options: What was read from `sources`.
    package init(_ options: NodeOptions, from sources: SettingSources, on node: NodeConfiguration) {
        (self.options, self.sources, self.configuration) = (options, sources, node)
    }

    /// One sentence for each such setting. None has a value, which could be a secret.
    package var reasons: [String] {
        NodeSetting.all.compactMap(self.reason) + self.overridden + self.misspelled
            + self.unusedToken
    }

    package func log(in environment: any Environment) {
        let logger = Logger(
            self.configuration.node, minimum: self.options.logLevel, in: environment)
        for reason in self.reasons { logger.warning("setting ignored", ["reason": reason]) }
    }

    private func reason(for setting: NodeSetting) -> String? {
        let found = self.sources.find(setting.name) ?? self.sources.find(setting.name + "-file")
        guard let origin = found?.origin, setting.format(self.options) != setting.defaultValue
        else { return nil }
        let own = self.configuration.roles
        if let needed = setting.roles, needed.isDisjoint(with: own) {
            return
                "\(origin) has no effect without the role \(needed.names.joined(separator: " or "))"
        }
        guard let exception = setting.exception, exception.holds(self.options, own) else {
            return nil
        }
        return "\(origin) has no effect \(exception.phrase)"
    }

    /// The systemd unit, for example, passes `--data`, which beats `HOLDFAST_DATA`.
    private var overridden: [String] {
        (Self.ownNames + NodeSetting.optionNames).compactMap { name in
            let variable = SettingSources.variable(for: name)
            guard let value = self.sources.variables[variable], !value.isEmpty,
                self.sources.find(name)?.value != value
            else { return nil }
            return "\(variable) has no effect with --\(name)"
        }
    }

    /// An unknown option is an error. An unknown variable may be meant for another command, so only
    /// one that resembles a setting is reported.
    private var misspelled: [String] {
        let secrets = NodeSetting.all.filter(\.isSecret).map { $0.name + "-file" }
        let known = (Self.ownNames + NodeSetting.all.map(\.name) + secrets).map {
            SettingSources.variable(for: $0)
        }
        let prefix = SettingSources.variable(for: "")
        let names = known.map { $0.dropFirst(prefix.count).lowercased() }
        return self.sources.variables.keys.sorted().compactMap { variable in
            guard variable.hasBytePrefix(prefix), !known.contains(variable) else { return nil }
            let name = variable.dropFirst(prefix.count).lowercased()
            let meant =
                Suggestion.nearest(to: name, among: names)
                ?? names.first { name == $0 + "_file" || name + "_mib" == $0 }
            return meant.map {
                "\(variable) isn't a setting" + Suggestion.question(prefix + $0.uppercased())
            }
        }
    }

    /// A node that was first started without its token has created a cluster of its own.
    private var unusedToken: [String] {
        guard let found = self.sources.find("join") else { return [] }
        let (token, own) = (JoinToken(text: found.value), self.configuration)
        guard token?.cluster != own.cluster || token?.node != own.node else { return [] }
        return [
            "\(found.origin) has no effect, since this is already node \(own.node) of cluster "
                + "\(own.cluster); a node joins only with empty data and identity directories"
        ]
    }
}

extension Logger {
    /// Creates the logger of a node's process.
    init(_ node: NodeID, minimum: LogLevel, in environment: any Environment) {
        self = Logger(
            component: "node", minimum: minimum, clock: { environment.wallClock },
            sink: { environment.log($0) }
        ).with(["node": node])
    }
}

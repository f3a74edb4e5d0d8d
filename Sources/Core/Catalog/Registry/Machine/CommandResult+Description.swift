import Primitives
import Wire

extension CommandResult: CustomStringConvertible {
    /// The outcome in words, for logs. If commands share a tag, the first one in `CommandTable`
    /// names it, so prefer the typed outcome where the command is known.
    public var description: String {
        if let refusal = self.read(as: CommandRefusal.self) { return "\(refusal)" }
        for type in CommandTable.commands {
            if let text = type.describe(self) { return text }
        }
        return "unknown outcome \(Hex.encode(self.bytes))"
    }
}

extension Command {
    fileprivate static func describe(_ result: CommandResult) -> String? {
        guard let outcome = result.read(as: Outcome.self) else { return nil }
        if let described = outcome as? any CustomStringConvertible { return described.description }
        let payload = Mirror(reflecting: outcome).children.first
        let name = payload?.label ?? "\(outcome)"
        let words = name.map { $0.isUppercase ? " " + $0.lowercased() : String($0) }.joined()
        guard let detail = payload?.value as? any CustomStringConvertible,
            !(detail is any Collection)
        else { return words }
        return "\(words) (\(detail))"
    }
}

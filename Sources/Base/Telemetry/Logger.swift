import Primitives
import Synchronization

/// The severity of a log line.
public enum LogLevel: Int, Comparable, Sendable, CaseIterable {
    /// Detail for debugging.
    case debug
    /// A normal change of state.
    case info
    /// A problem that was handled automatically.
    case warning
    /// A problem that needs an operator.
    case error

    public init?(name: String) {
        guard let level = Self.allCases.first(where: { $0.name == name }) else { return nil }
        self = level
    }

    public static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }

    public var name: String {
        switch self {
        case .debug: "debug"
        case .info: "info"
        case .warning: "warning"
        case .error: "error"
        }
    }
}

/// Writes a component's log in logfmt: one line per event, with fields sorted by key and values
/// quoted where necessary.
///
///     time=2026-11-20T10:22:03.123Z level=info component=raft message="became leader" group=3
public struct Logger: Sendable {
    /// Longer values are truncated to this many bytes of UTF-8.
    public static let fieldLimitBytes = 4_096

    /// The minimum level, which a logger shares with its copies.
    private final class Threshold: Sendable {
        let rawValue: Atomic<Int>
        init(_ level: LogLevel) { self.rawValue = Atomic(level.rawValue) }
    }

    private let component: String
    private let minimum: Threshold
    private let clock: @Sendable () -> Timestamp
    private let sink: @Sendable (String) -> Void
    private let fields: [(key: String, value: String)]

    /// Creates a logger.
    ///
    /// - Parameters:
    ///   - minimum: Messages below this level are neither evaluated nor written.
    ///   - sink: Receives each line, without a trailing newline.
    public init(
        component: String, minimum: LogLevel = .info, clock: @escaping @Sendable () -> Timestamp,
        sink: @escaping @Sendable (String) -> Void
    ) {
        self.init(component, Threshold(minimum), clock, sink, [])
    }

    private init(
        _ component: String, _ minimum: Threshold, _ clock: @escaping @Sendable () -> Timestamp,
        _ sink: @escaping @Sendable (String) -> Void, _ fields: [(key: String, value: String)]
    ) {
        self.component = component
        self.minimum = minimum
        self.clock = clock
        self.sink = sink
        self.fields = fields
    }

    /// A logger that discards its output.
    public static let silent = Logger(
        component: "", minimum: .error, clock: { Timestamp(milliseconds: 0) }, sink: { _ in })

    /// The minimum level. Setting it also affects all copies of the logger.
    public var level: LogLevel {
        get { LogLevel(rawValue: self.minimum.rawValue.load(ordering: .relaxed)) ?? .info }
        nonmutating set { self.minimum.rawValue.store(newValue.rawValue, ordering: .relaxed) }
    }

    public func isEnabled(_ level: LogLevel) -> Bool { level >= self.level }

    /// Returns a copy of the logger with a minimum level of its own.
    public func fixed(at level: LogLevel) -> Logger {
        Logger(self.component, Threshold(level), self.clock, self.sink, self.fields)
    }

    /// Returns a copy of the logger for another component.
    public func component(_ name: String) -> Logger {
        Logger(name, self.minimum, self.clock, self.sink, self.fields)
    }

    /// Returns a copy of the logger that adds `fields` to every line.
    public func with(_ fields: KeyValuePairs<String, any CustomStringConvertible>) -> Logger {
        Logger(
            self.component, self.minimum, self.clock, self.sink,
            self.fields + fields.map { ($0.key, $0.value.description) })
    }

    public func debug(
        _ message: @autoclosure () -> String,
        _ fields: @autoclosure () -> KeyValuePairs<String, any CustomStringConvertible> = [:]
    ) {
        self.log(.debug, message(), fields())
    }

    public func info(
        _ message: @autoclosure () -> String,
        _ fields: @autoclosure () -> KeyValuePairs<String, any CustomStringConvertible> = [:]
    ) {
        self.log(.info, message(), fields())
    }

    public func warning(
        _ message: @autoclosure () -> String,
        _ fields: @autoclosure () -> KeyValuePairs<String, any CustomStringConvertible> = [:]
    ) {
        self.log(.warning, message(), fields())
    }

    public func error(
        _ message: @autoclosure () -> String,
        _ fields: @autoclosure () -> KeyValuePairs<String, any CustomStringConvertible> = [:]
    ) {
        self.log(.error, message(), fields())
    }

    public func log(
        _ level: LogLevel, _ message: @autoclosure () -> String,
        _ fields: @autoclosure () -> KeyValuePairs<String, any CustomStringConvertible> = [:]
    ) {
        guard self.isEnabled(level) else { return }
        self.write(level, message(), fields().map { ($0.key, $0.value.description) })
    }

    /// Writes a line whose level the caller has checked with `isEnabled`.
    public func write(_ level: LogLevel, _ message: String, _ fields: [(String, String)]) {
        var line = "time=\(Self.text(self.clock())) level=\(level.name) component="
        Self.append(self.component, to: &line)
        line += " message="
        Self.append(message, to: &line)
        let all: [(key: String, value: String)] = self.fields + fields
        for (key, value) in all.sorted(by: { $0.key < $1.key }) {
            line += " "
            line +=
                Self.isPlain(key)
                ? key : String(String.UnicodeScalarView(key.unicodeScalars.map(Self.keyScalar)))
            line += "="
            Self.append(value, to: &line)
        }
        self.sink(line)
    }

    /// Replaces a character that is invalid in a key with an underscore.
    private static func keyScalar(_ scalar: Unicode.Scalar) -> Unicode.Scalar {
        scalar.value > 0x20 && scalar.value < 0x7f && scalar != "=" && scalar != "\"" ? scalar : "_"
    }

    private static func isPlain(_ text: String) -> Bool {
        text.utf8.allSatisfy {
            $0 > 0x20 && $0 < 0x7f && $0 != UInt8(ascii: "=") && $0 != UInt8(ascii: "\"")
                && $0 != UInt8(ascii: "\\")
        }
    }

    /// Appends a value, quoting it if necessary. Quotes, line breaks and terminal control
    /// characters are escaped.
    private static func append(_ value: String, to line: inout String) {
        let cut = Self.cut(value)
        if !cut.isEmpty, Self.isPlain(cut) {
            line += cut
            return
        }
        line += "\""
        for scalar in cut.unicodeScalars {
            switch scalar {
            case "\"": line += "\\\""
            case "\\": line += "\\\\"
            case "\n": line += "\\n"
            case "\r": line += "\\r"
            case "\t": line += "\\t"
            case _
            where scalar.value < 0x20 || (0x7f...0x9f).contains(scalar.value)
                || scalar.value == 0x2028 || scalar.value == 0x2029:
                line += "\\u{\(String(scalar.value, radix: 16))}"
            default: line.unicodeScalars.append(scalar)
            }
        }
        line += "\""
    }

    private static func cut(_ value: String) -> String {
        guard value.utf8.count > Self.fieldLimitBytes else { return value }
        return String(decoding: value.utf8.prefix(Self.fieldLimitBytes), as: UTF8.self) + "..."
    }

    /// Formats a time as RFC 3339 in UTC, with milliseconds.
    private static func text(_ time: Timestamp) -> String {
        let at = CalendarTime(time)
        let date = [at.month, at.day].map { String($0, width: 2) }.joined(separator: "-")
        let clock = [at.hour, at.minute, at.second].map { String($0, width: 2) }
        return "\(String(at.year, width: 4))-\(date)T\(clock.joined(separator: ":"))"
            + ".\(String(at.millisecond, width: 3))Z"
    }
}

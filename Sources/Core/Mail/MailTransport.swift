import Primitives
import Telemetry

/// Hands messages to a mail server, always over TLS with a verified certificate.
public protocol MailTransport: Sendable {
    /// Returns once the server has accepted the message. After an error it may have, too.
    ///
    /// It takes at most `timeout`, and occupies no thread that anything else needs. It gives up
    /// sooner if it can't connect and log in.
    ///
    /// - Throws: `MailError` if the connection fails, or the server refuses the login or the
    ///   message.
    func send(_ message: MailMessage, to server: MailServer, timeout: Duration)
        async throws(MailError)
}

/// An SMTP server, and how to connect to it.
@Memberwise public struct MailServer: Sendable {
    /// The name that its certificate must have.
    public let host: String
    /// The IP addresses to try. The caller has checked them, so `host` is never resolved.
    public let addresses: [String]
    public let port: UInt16
    /// Whether the connection begins with TLS (RFC 8314). Otherwise STARTTLS is required.
    public let hasImplicitTLS: Bool
    /// Empty if the server needs no authentication.
    public let username: String
    public let password: Redacted<String>
    /// Certificates in PEM that are trusted in addition to the system's.
    public let authorities: String
}

/// Why a message wasn't sent. It has none of the server's text, which may be anybody's.
public enum MailError: Error, Equatable, Sendable, CustomStringConvertible {
    case libraryMissing
    case unreachable
    case timedOut
    /// The server doesn't offer STARTTLS, or the handshake failed.
    case noTLS
    case untrustedCertificate
    case wrongPassword
    /// The server refused the session or the sender with this reply code. A retry may succeed.
    case refused(code: Int)
    /// The server takes no mail from this sender or machine, as this enhanced status code says.
    case senderRefused(status: String)
    /// The server works, but refused this recipient or message. A retry may succeed.
    case deferred(code: Int)
    /// The server will never accept this recipient or message.
    case rejected(code: Int)
    case failed(curlCode: Int)

    /// The enhanced status codes (RFC 3463) that blame the sender, whichever command they answer.
    /// No user must be able to cause one, since it raises a health check.
    private static let senderStatuses = [
        "5.1.7", "5.1.8",  // The sender's address is invalid.
        "5.7.57", "5.7.64",  // Exchange doesn't relay for this machine.
        "5.2.252", "5.7.60",  // Exchange doesn't let this account send from that address.
        "5.4.5",  // The account has reached Gmail's daily limit.
    ]

    /// The beginnings of the enhanced status codes that blame the recipient or the message. Any
    /// other refusal, such as Exim's `550 relay not permitted`, may end when somebody fixes it.
    private static let finalStatuses = ["5.1.", "5.2.", "5.3.4", "5.6."]

    /// Classifies a reply of 400 or more to the recipient or to the message.
    ///
    /// - Parameter line: The start of its last line, such as `550 5.7.64 TenantAttribution`.
    public init(reply code: Int, line: String, isForRecipient: Bool) {
        let status = String(repairing: line.utf8.dropFirst(4).prefix { $0 > 0x20 })
        // Exchange also says 5.2.0 of a wrong sender. To a recipient, it is about their mailbox.
        if Self.senderStatuses.contains(status) || status == "5.2.0" && !isForRecipient {
            self = .senderRefused(status: status)
        } else if code == 421 || isForRecipient && code == 530 {
            // The server is shutting down (RFC 5321 §3.8), or our own settings are wrong.
            self = .refused(code: code)
        } else {
            // A policy against a message is a spam filter. One against a recipient may be against
            // relaying for us.
            let final = Self.finalStatuses + (isForRecipient ? [] : ["5.7."])
            let isFinal = code >= 500 && final.contains { status.hasBytePrefix($0) }
            self = isFinal ? .rejected(code: code) : .deferred(code: code)
        }
    }

    public var description: String {
        switch self {
        case .libraryMissing: "libcurl is missing. Install libcurl4 on the meta nodes"
        case .unreachable: "Can't connect to the mail server. Check the host, port and firewall"
        case .timedOut: "The mail server didn't respond in time. Check the port and the encryption"
        case .noTLS:
            "Can't start TLS with the mail server. Port 587 usually needs starttls, and 465 tls"
        case .untrustedCertificate:
            "The mail server's certificate is expired, for another host, or from an unknown "
                + "authority. An operator can add one: holdfast config set network ca+=@FILE"
        case .wrongPassword: "The mail server refused the username or password"
        case .refused(let code), .deferred(let code):
            "The mail server replied with SMTP code \(code). Check the username, the password and "
                + "the sender's address"
        case .senderRefused(let status):
            "The mail server refuses this sender with status \(status). Check the sender's "
                + "address, and that the server relays for the meta nodes' IP addresses"
        case .rejected(let code):
            "The mail server rejected the recipient or the message with SMTP code \(code)"
        case .failed(let code): "The connection to the mail server failed (libcurl error \(code))"
        }
    }
}

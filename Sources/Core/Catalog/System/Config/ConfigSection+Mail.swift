import HTTPSyntax
import Mail
import Primitives

extension ConfigSection {
    /// Whoever controls the server or the sender's mailbox can read reset links, so a change of
    /// those is broadcast to all users.
    public static let mail = ConfigSection(
        "mail", title: "Email",
        help: "An SMTP server sends invitations, password resets, notifications and share links.",
        fields: [
            ConfigField(
                "host", .text, label: "SMTP server",
                help: "Such as smtp.example.com. Without it, no email is sent.",
                erasesSecret: true, isBroadcast: true,
                rule: {
                    let url = HTTPURL("http://" + ($0.containsByte(":") ? "[\($0)]" : $0))
                    return url?.host == $0.lowercased() && url?.target == "/"
                        ? nil : "a host name or IP address, without a port"
                }),
            ConfigField(
                "encryption", .choice(["starttls", "tls"]), label: "Encryption",
                help: "Email is never sent without it.", defaultValue: "starttls"),
            ConfigField(
                "port", .number(1...65_535), label: "Port",
                help: "By default 587 with starttls, and 465 with tls.", erasesSecret: true,
                isBroadcast: true),
            ConfigField(
                "username", .text, label: "Username", help: "Empty if the server needs none.",
                isBroadcast: true),
            ConfigField("password", .secret, label: "Password"),
            ConfigField(
                "from", .text, label: "Sender's address",
                help: "The server must allow it. Undeliverable email returns to it.",
                isBroadcast: true,
                rule: { Mailbox($0) == nil ? "an address such as files@example.com" : nil }),
            ConfigField("from_name", .text, label: "Sender's name", defaultValue: "Holdfast"),
            ConfigField(
                "unread_minutes", .number(0...1_440), label: "Minutes before a reminder",
                help: "Shares and received files are emailed if they are still unread then.",
                defaultValue: "10"),
        ],
        testHelp: "Sends a message, by default to your own address.",
        testInput: "Recipient",
        check: {
            $0["host"].isEmpty || !$0["from"].isEmpty
                ? nil : ConfigProblem("from", "Enter the address that email is sent from")
        })
}

extension ClusterConfig {
    public var sendsMail: Bool { !self[.mail]["host"].isEmpty }
}

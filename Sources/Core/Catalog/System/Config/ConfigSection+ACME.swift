import HTTPSyntax
import Primitives

extension ConfigSection {
    public static let acme = ConfigSection(
        "acme", title: "Certificate",
        help: "Gives every edge an HTTPS certificate that renews itself. The host name must lead "
            + "to the edges on port 80.",
        fields: [
            ConfigField(
                "host", .text, label: "Host name",
                help: "By setting it, you accept the certificate authority’s terms of service. "
                    + "Let’s Encrypt’s are at https://letsencrypt.org/repository/.",
                rule: { text in
                    let labels = text.splitBytes(separator: ".", omittingEmptySubsequences: false)
                    let isValid =
                        HTTPURL("http://\(text)")?.host == text.lowercased() && labels.count > 1
                        && labels.allSatisfy { (1...63) ~= $0.utf8.count && !$0.containsByte("_") }
                        && labels.last?.first?.isLetter == true
                    return isValid ? nil : "a full name such as files.example.org"
                }),
            ConfigField(
                "contact", .text, label: "Contact email",
                help: "Optional. The certificate authority may write to it.",
                rule: { EmailAddress($0) == nil ? "an email address" : nil }),
            ConfigField(
                "directory", .url, label: "ACME directory",
                help: "The certificate authority. The default is Let’s Encrypt.",
                defaultValue: ACMETarget.letsEncrypt,
                rule: { HTTPURL($0)?.isSecure == true ? nil : "an https URL" }),
        ],
        testHelp: "Checks the certificate authority, the host name and port 80. It orders nothing.")
}

import HTTPSyntax
import Primitives

extension ConfigSection {
    /// The scanner receives every file, so administrators can't name it.
    public static let scanning = ConfigSection(
        "scanning", title: "Virus scanning",
        help: "Files in drives are scanned by ClamAV after they are stored.",
        fields: [
            ConfigField(
                "clamd", .text, label: "Address of clamd",
                help: "HOST:PORT, or the path of a socket on each edge. Empty turns scanning off.",
                rule: {
                    let isPath = $0.utf8.first == UInt8(ascii: "/")
                    let url = HTTPURL("http://\($0)")
                    let isHost = url?.target == "/" && $0.hasByteSuffix(":\(url?.port ?? 0)")
                    return isPath || isHost ? nil : "HOST:PORT or an absolute path"
                }),
            ConfigField(
                "strict", .flag, label: "Block all files until they are clean",
                help: "Otherwise only files that came through links wait for their scan.",
                defaultValue: "off"),
        ],
        isOperatorOnly: true)
}

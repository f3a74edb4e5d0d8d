import Catalog
import Cryptography
import Formats
import Primitives

/// The organization's `Branding`, ready for HTML pages. `WebUI` serves the URLs that it names.
package struct PageBrand: Sendable {
    /// White has a contrast of 4.5:1 up to 0.183 (WCAG 2.2 §1.4.3).
    private static let maxLuminance = 0.18

    package let branding: Branding
    /// Six hexadecimal digits, dark enough for white text.
    package let color: String?
    /// The logo's path, which changes with its content.
    package let logoPath: String?

    init(_ branding: Branding) {
        self.branding = branding
        self.color = branding.color.map(Self.darkened)
        let hash = Hex.encode(SHA256.hash(branding.logo).prefix(8))
        self.logoPath = branding.logo.isEmpty ? nil : "/ui/brand/\(hash).png"
    }

    package var name: String { self.branding.name.isEmpty ? "Holdfast" : self.branding.name }

    /// The HTML for a page's head.
    package var links: String {
        "<link rel=\"icon\" href=\"\(self.logoPath ?? "/ui/favicon.svg")\">"
            + (self.color.map { "<link rel=\"stylesheet\" href=\"/ui/brand/\($0).css\">" } ?? "")
    }

    /// Returns the HTML of the logo, followed by the name in an element.
    package func heading(_ tag: String) -> String {
        let path = self.logoPath ?? (self.branding.name.isEmpty ? "/ui/favicon.svg" : nil)
        return (path.map { "<img class=\"brand-logo\" src=\"\($0)\" alt=\"\">" } ?? "")
            + "<\(tag)>\(self.name.escapedForXML)</\(tag)>"
    }

    private static func darkened(_ color: UInt32) -> String {
        func linear(_ channel: UInt8) -> Double {
            // This is within 0.002 of sRGB's transfer function.
            let x = Double(channel) / 255
            let slope: Double = 0.6822 + x * 0.3053
            return x * (0.0125 + x * slope)
        }
        var rgb = [color >> 16, color >> 8, color].map { UInt8(truncatingIfNeeded: $0) }
        let weights = [0.2126, 0.7152, 0.0722]
        while zip(rgb.map(linear), weights).map(*).reduce(0, +) > Self.maxLuminance {
            rgb = rgb.map { UInt8(Int($0) * 49 / 50) }
        }
        return Hex.encode(rgb)
    }
}

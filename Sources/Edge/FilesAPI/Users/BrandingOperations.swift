import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import Primitives

/// The organization's name, color and logo.
enum BrandingOperations {
    private static let pngSignature: [UInt8] = [0x89, 0x50, 0x4e, 0x47, 0x0d, 0x0a, 0x1a, 0x0a]

    static func get(_ request: FilesRequest) async throws -> BrandingDocument {
        let branding = try await request.drives.query(BrandingQuery(), deadline: request.deadline)
        let color = branding.color.map { "#\(String($0 | 1 << 24, radix: 16).suffix(6))" }
        return BrandingDocument(
            name: branding.name, color: color ?? "", logo: Base64.encode(branding.logo))
    }

    static func set(_ request: FilesRequest, _ body: Requests.Branding) async throws {
        var branding = Branding(name: try RequestValue.label(body.name, "name") ?? "")
        if let text = body.color, !text.isEmpty {
            guard text.first == "#", let rgb = Hex.decode(String(text.dropFirst())), rgb.count == 3
            else { throw Refusal.invalid("color", "color must have the form #0b6e6a") }
            branding.color = rgb.reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
        }
        if let text = body.logo, !text.isEmpty {
            // SVG could contain scripts.
            guard let logo = Base64.decode(text), logo.starts(with: Self.pngSignature),
                logo.count <= Branding.maxLogoBytes
            else { throw Refusal.invalid("logo", "logo must be a PNG of up to 96 KiB, in Base64") }
            branding.logo = logo
        }
        try await request.accounts.setBranding(branding)
        request.users.directory.forgetBrand()
    }
}

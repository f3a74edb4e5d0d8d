import Catalog
import Formats
import Primitives

extension MediaDetails {
    /// Where a date may be, best first. Editors overwrite Exif's `DateTime`.
    private static let dateTags = [
        "exif-ifd2-DateTimeOriginal", "exif-ifd2-DateTimeDigitized", "exif-ifd0-DateTime",
        "com.apple.quicktime.creationdate", "creation_time", "date",
    ]

    /// Parses the untrusted `name: value` lines of `CThumbnail`. The first of each name counts.
    package static func parse(tags text: [UInt8]) -> MediaDetails {
        var tags: [String: String] = [:]
        for line in text.prefix(32 << 10).split(separator: UInt8(ascii: "\n")).reversed() {
            let parts = line.split(separator: UInt8(ascii: ":"), maxSplits: 1).map { part in
                let words = part.split { $0 <= UInt8(ascii: " ") }
                return words.map { String(repairing: $0) }.joined(separator: " ")
            }
            if parts.count == 2, !parts[1].isEmpty { tags[parts[0]] = parts[1] }
        }
        var details = MediaDetails()
        details.taken =
            self.dateTags.compactMap { tags[$0] }.compactMap {
                MediaDate.first(in: ArraySlice($0.utf8), isUTC: $0.hasSuffix("Z"))
            }.first
        details.width = UInt16(tags["width"] ?? "") ?? 0
        details.height = UInt16(tags["height"] ?? "") ?? 0
        details.color = UInt32(tags["color"] ?? "") ?? 0
        details.fullWidth = UInt32(tags["full-width"] ?? "") ?? 0
        details.fullHeight = UInt32(tags["full-height"] ?? "") ?? 0
        // As in `00:01:02.50, start: 0.000000`.
        let length = (tags["Duration"] ?? "").prefix { $0 != "," }.split { !$0.isNumber }
            .compactMap { UInt8($0) }
        if length.count == 4 {
            let units: [UInt32] = [3_600_000, 60_000, 1_000, 10]
            details.durationMilliseconds = zip(length, units).reduce(0) { $0 + UInt32($1.0) * $1.1 }
        }
        details.camera = self.camera(in: tags)
        details.hasLocation = self.containsLocation(tags)
        if let identifier = tags["content-identifier"]
            ?? tags["com.apple.quicktime.content.identifier"]
        {
            details.pairID = StableHash.of(identifier.utf8)
        }
        return details
    }

    /// Parses a Google Takeout sidecar. Its `creationTime` is only that of the upload.
    package static func parse(sidecar: [UInt8]) -> MediaDetails {
        let text = JSONValue(sidecar)?["photoTakenTime"]?["timestamp"]?.text ?? ""
        guard text.utf8.count < 12, let seconds = Int64(text) else { return MediaDetails() }
        return MediaDetails(taken: .checked(.instant, seconds * 1_000))
    }

    /// Videos give latitude, longitude and altitude as in `+52.2097-000.8955+103.640/` (ISO 6709).
    /// Cameras without a fix write zeros.
    private static func containsLocation(_ tags: [String: String]) -> Bool {
        if tags["has-location"] != nil { return true }
        let names = ["com.apple.quicktime.location.ISO6709", "location", "LOCATION"]
        return names.compactMap { tags[$0] }.contains { position in
            let angles = Array(position.utf8).split { "+-/".utf8.contains($0) }.prefix(2)
            return angles.joined().contains { "123456789".utf8.contains($0) }
        }
    }

    /// Joins the brand and the model, unless the model names it: "NIKON CORPORATION", "NIKON D70".
    private static func camera(in tags: [String: String]) -> String? {
        let sources = [
            ("exif-ifd0-Make", "exif-ifd0-Model"),
            ("com.apple.quicktime.make", "com.apple.quicktime.model"),
            ("com.android.manufacturer", "com.android.model"),
        ]
        for source in sources {
            guard let model = tags[source.1], model.utf8.count <= self.maxCameraBytes else {
                continue
            }
            let company = tags[source.0]?.splitBytes(separator: " ") ?? []
            let lowercased = model.lowercased()
            let isNamed = company.contains { lowercased.hasBytePrefix($0.lowercased()) }
            let camera = company.isEmpty || isNamed ? model : "\(company[0]) \(model)"
            if camera.utf8.count <= self.maxCameraBytes { return camera }
        }
        return nil
    }
}

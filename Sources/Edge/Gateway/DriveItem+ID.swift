import Catalog

extension DriveItem {
    /// Parses a file ID such as `ada:1k9x`.
    package init?(id: String) {
        let words = id.split(separator: ":", omittingEmptySubsequences: false)
        guard words.count == 2, let drive = BucketName(String(words[0])),
            let number = ItemNumber(text: words[1])
        else { return nil }
        self.init(number, in: drive)
    }

    /// Parses the first segment of a path, which is a drive's name or a file ID.
    package static func start(ofPath word: String) -> DriveItem? {
        DriveItem(id: word) ?? BucketName(word).map { DriveItem(.root, in: $0) }
    }
}

import Formats

/// One value as a line of JSON, its members in the order of their names.
enum JSONLine {
    struct Bucket: Encodable {
        let bucket: String
        let created: String
    }

    static func text(_ value: some Encodable) -> String {
        do {
            return String(decoding: try JSONValue(encoding: value).line, as: UTF8.self)
        } catch {
            // Cannot happen: the values have only texts and whole numbers.
            return "{}\n"
        }
    }
}

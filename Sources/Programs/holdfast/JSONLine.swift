import Formats

/// Encodes a value as one line of JSON, with sorted keys.
enum JSONLine {
    struct Bucket: Encodable {
        let bucket: String
        let created: String
    }

    static func text(_ value: some Encodable) -> String {
        do {
            return String(decoding: try JSONValue(encoding: value).line, as: UTF8.self)
        } catch {
            // Unreachable: the values contain only strings, Booleans and integers.
            return "{}\n"
        }
    }
}

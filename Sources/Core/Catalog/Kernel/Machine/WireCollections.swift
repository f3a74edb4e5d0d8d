import Primitives
import Wire

extension WireMessage {
    /// The message encoded as a row value. Unlike `encoded`, this is specialized for the type and
    /// preallocates enough for most rows.
    var row: [UInt8] {
        var writer = ByteWriter(capacity: 192)
        self.encode(into: &writer)
        return writer.bytes
    }

    /// Returns a copy with one field changed.
    func with<Field>(_ field: WritableKeyPath<Self, Field>, _ value: Field) -> Self {
        var copy = self
        copy[keyPath: field] = value
        return copy
    }
}

extension ByteWriter {
    /// Writes a tag and the fields that follow it.
    mutating func write(tag: UInt8, _ body: (inout ByteWriter) -> Void) {
        self.write(tag)
        body(&self)
    }

    mutating func write(_ message: some WireMessage) { message.encode(into: &self) }

    mutating func writeMessages(_ messages: [some WireMessage]) {
        self.write(UInt32(messages.count))
        for message in messages { message.encode(into: &self) }
    }

    mutating func writeOptionalMessage(_ message: (some WireMessage)?) {
        self.write(message != nil)
        message?.encode(into: &self)
    }
}

extension ByteReader {
    mutating func readMessages<Message: WireMessage>(
        _ type: Message.Type = Message.self, field: String, limit: Int
    ) throws(FormatError) -> [Message] {
        try self.readArray(field: field, limit: limit) { (reader) throws(FormatError) in
            try Message(from: &reader)
        }
    }

    mutating func readOptionalMessage<Message: WireMessage>(
        _ type: Message.Type = Message.self
    ) throws(FormatError) -> Message? {
        try self.readBool(field: "presence") ? try Message(from: &self) : nil
    }
}

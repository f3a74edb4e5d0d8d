import Primitives
import Wire

extension NodeReport: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.node)
        writer.writeString(self.version)
        writer.write(self.ready)
        writer.writeArray(self.links) { $1.encode(into: &$0) }
        writer.writeArray(self.groups) { $1.encode(into: &$0) }
        writer.writeOptional(self.store) { $1.encode(into: &$0) }
        writer.writeOptional(self.disk) { $1.encode(into: &$0) }
        writer.writeOptional(self.masterKeys) { $1.encode(into: &$0) }
        writer.writeOptional(self.clockOffsetMilliseconds) { $0.write($1) }
        writer.writeArray(self.certificates) { $1.encode(into: &$0) }
        writer.write(self.isBackupFailing)
        writer.write(self.lacksMasterKey)
        writer.write(self.hasLostChunks)
        writer.writeArray(self.clones) { $0.writeString($1) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.node = try reader.read()
        self.version = try reader.readText()
        self.ready = try reader.readBool()
        self.links = try reader.readList()
        self.groups = try reader.readList()
        self.store = try reader.readIfPresent()
        self.disk = try reader.readIfPresent()
        self.masterKeys = try reader.readIfPresent()
        self.clockOffsetMilliseconds = try reader.readIfPresent()
        self.certificates = try reader.readList()
        self.isBackupFailing = try reader.readBool()
        self.lacksMasterKey = try reader.readBool()
        self.hasLostChunks = try reader.readBool()
        self.clones = try reader.readTexts()
    }

    /// Reduces text that a peer has chosen to what a report may contain.
    package static func text(_ text: String) -> String {
        let bytes = text.utf8.filter { (0x20..<0x7f).contains($0) }
        return String(decoding: bytes.prefix(ByteReader.maxTextBytes), as: UTF8.self)
    }
}

extension NodeReport.Link: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.node)
        writer.writeString(self.state.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.node = try reader.read()
        guard let state = State(rawValue: try reader.readText()) else {
            throw .invalid(field: "link state", offset: reader.offset)
        }
        self.state = state
    }
}

extension NodeReport.Replica: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.group)
        writer.write(self.term)
        writer.writeOptional(self.leader) { $0.write($1) }
        writer.writeArray(self.voters) { $0.write($1) }
        writer.write(self.isReconfiguring)
        writer.write(self.applied)
        writer.write(self.commit)
        writer.write(self.isRecovering)
        writer.write(self.isFenced)
        writer.write(self.clockErrorSeconds)
        writer.writeArray(self.differsFrom) { $0.write($1) }
        writer.writeOptional(self.repairs) { $1.encode(into: &$0) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.group = try reader.read()
        self.term = try reader.read()
        self.leader = try reader.readIfPresent()
        self.voters = try reader.readNodes()
        self.isReconfiguring = try reader.readBool()
        self.applied = try reader.read()
        self.commit = try reader.read()
        self.isRecovering = try reader.readBool()
        self.isFenced = try reader.readBool()
        self.clockErrorSeconds = try reader.read()
        self.differsFrom = try reader.readNodes()
        self.repairs = try reader.readIfPresent()
    }
}

extension NodeReport.Repairs: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.isCounting)
        writer.write(self.copiesPending)
        writer.write(self.bytesPending)
        writer.write(self.chunksWithOneCopy)
        writer.write(self.chunksWithoutCopy)
        writer.writeOptional(self.secondsLeft) { $0.write($1) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.isCounting = try reader.readBool()
        self.copiesPending = try reader.read()
        self.bytesPending = try reader.read()
        self.chunksWithOneCopy = try reader.read()
        self.chunksWithoutCopy = try reader.read()
        self.secondsLeft = try reader.readIfPresent()
    }
}

extension NodeReport.Store: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.chunks)
        writer.write(self.usedBytes)
        writer.write(self.usableBytes)
        writer.write(self.capacityBytes)
        writer.write(self.isFull)
        writer.write(self.badChunks)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.chunks = try reader.read()
        self.usedBytes = try reader.read()
        self.usableBytes = try reader.read()
        self.capacityBytes = try reader.read()
        self.isFull = try reader.readBool()
        self.badChunks = try reader.read()
    }
}

extension NodeReport.Disk: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.isFull)
        writer.write(self.missingBytes)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.isFull = try reader.readBool()
        self.missingBytes = try reader.read()
    }
}

extension NodeReport.MasterKeys: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeArray(self.held) { $0.writeString($1) }
        writer.writeOptional(self.active) { $0.writeString($1) }
        writer.writeArray(self.former) { $0.writeString($1) }
        writer.writeArray(self.retired) { $0.writeString($1) }
        writer.writeArray(self.openingBackup) { $0.writeString($1) }
        writer.write(self.secretsWaiting)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.held = try reader.readTexts()
        self.active = try reader.readOptional { (reader) throws(FormatError) in
            try reader.readText()
        }
        self.former = try reader.readTexts()
        self.retired = try reader.readTexts()
        self.openingBackup = try reader.readTexts()
        self.secretsWaiting = try reader.read()
    }
}

extension NodeReport.Certificate: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeString(self.name)
        writer.write(self.secondsLeft)
        writer.write(self.lifetimeSeconds)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.name = try reader.readText()
        self.secondsLeft = try reader.read()
        self.lifetimeSeconds = try reader.read()
    }
}

extension ByteReader {
    private static let maxElements = 4_096
    fileprivate static let maxTextBytes = 256

    /// Reads text that is safe to show on a terminal.
    fileprivate mutating func readText() throws(FormatError) -> String {
        let text = try self.readString(limit: Self.maxTextBytes)
        guard text.utf8.allSatisfy({ (0x20..<0x7f).contains($0) }) else {
            throw .invalid(field: "text", offset: self.offset)
        }
        return text
    }

    fileprivate mutating func readTexts() throws(FormatError) -> [String] {
        try self.readArray(limit: Self.maxElements) { (reader) throws(FormatError) in
            try reader.readText()
        }
    }

    fileprivate mutating func readNodes() throws(FormatError) -> [UInt32] {
        try self.readArray(limit: Self.maxElements) { (reader) throws(FormatError) in
            try reader.read(UInt32.self)
        }
    }

    fileprivate mutating func readList<Value: WireMessage>() throws(FormatError) -> [Value] {
        try self.readArray(limit: Self.maxElements) { (reader) throws(FormatError) in
            try Value(from: &reader)
        }
    }

    fileprivate mutating func readIfPresent<Value: WireMessage>() throws(FormatError) -> Value? {
        try self.readOptional { (reader) throws(FormatError) in try Value(from: &reader) }
    }

    fileprivate mutating func readIfPresent<Value: FixedWidthInteger>() throws(FormatError)
        -> Value?
    {
        try self.readOptional { (reader) throws(FormatError) in try reader.read(Value.self) }
    }
}

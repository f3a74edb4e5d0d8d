package import OrderedStorage
package import Primitives
internal import Wire

/// Returns one page of the group's access keys.
package struct AccessKeysQuery: Query {
    package static let rules = QueryRules(
        tag: 144, answerTag: 144, mayAnswerFromMemory: false)

    package let list: ListAccessKeys

    package init(_ list: ListAccessKeys) {
        self.list = list
    }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<AccessKeyPage> {
        .found(AccessKeyPage(try view.accessKeys(self.list), of: try view.ownedSlots()))
    }

    package static func withoutSecrets(_ answer: AccessKeyPage) -> AccessKeyPage {
        AccessKeyPage(answer.keys.map(\.withoutSecret), of: answer.slots)
    }
}

extension AccessKeysQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.list)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(try ListAccessKeys(from: &reader))
    }
}

/// One page of a group's access keys.
package struct AccessKeyPage: Equatable, Sendable {
    package let keys: [AccessKey]
    /// The slots that the group owned when it answered. The listing is complete for them.
    package let slots: SlotTally

    package init(_ keys: [AccessKey], of slots: SlotTally) {
        self.keys = keys
        self.slots = slots
    }
}

extension AccessKeyPage: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeMessages(self.keys)
        writer.write(self.slots)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            try reader.readMessages(field: "access keys", limit: CatalogLimits.accessKeyPage),
            of: try SlotTally(from: &reader))
    }
}

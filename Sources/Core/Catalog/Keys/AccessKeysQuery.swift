import OrderedStorage
import Primitives
import Wire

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
        answer.map(\.withoutSecret)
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

package typealias AccessKeyPage = GroupPage<AccessKey, AccessKeyID>

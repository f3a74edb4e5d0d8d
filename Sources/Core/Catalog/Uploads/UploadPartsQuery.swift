import OrderedStorage
import Primitives
import Wire

/// Returns one page of an upload's parts, or `.absent` if the upload isn't open.
package struct UploadPartsQuery: Query {
    package static let rules = QueryRules(tag: 19, answerTag: 20, mayAnswerFromMemory: false)

    package let upload: UploadName
    /// The part number after which the page begins, or `nil` for the first page.
    package let last: PartNumber?
    /// At most `CatalogLimits.listPage`.
    package let limit: Int

    package init(_ upload: UploadName, after last: PartNumber?, limit: Int) {
        self.upload = upload
        self.last = last
        self.limit = limit
    }

    package var slot: Slot? { self.upload.bucket.slot }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<UploadPartPage> {
        try view.parts(of: self.upload, after: self.last, limit: self.limit).map { .found($0) }
            ?? .absent
    }
}

extension UploadPartsQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.upload)
        writer.writeOptionalMessage(self.last)
        writer.write(UInt32(self.limit))
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            try UploadName(from: &reader), after: try reader.readOptionalMessage(),
            limit: try reader.readPageLimit(CatalogLimits.listPage))
    }
}

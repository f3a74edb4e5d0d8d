import Catalog
import Primitives
import Wire

/// Tells an edge that a person has a job with which no edge goes on.
package struct JobNews: WireMessage, Equatable {
    package static let kind: UInt16 = 0x0304
    /// An edge that has written nothing of a job for so long is taken for dead.
    package static let silence: Duration = .seconds(15)

    package let person: PersonName

    package init(person: PersonName) { self.person = person }

    package func encode(into writer: inout ByteWriter) { self.person.encode(into: &writer) }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        self.init(person: try PersonName(from: &reader))
    }
}

import Catalog
import Primitives
import Wire

/// Tells an edge that a user has a job with which no edge goes on.
package struct JobNews: WireMessage, Equatable {
    package static let kind: UInt16 = 0x0304
    /// An edge that has written nothing of a job for so long is taken for dead.
    package static let silence: Duration = .seconds(15)

    package let user: UserName

    package init(user: UserName) { self.user = user }

    package func encode(into writer: inout ByteWriter) { self.user.encode(into: &writer) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(user: try UserName(from: &reader))
    }
}

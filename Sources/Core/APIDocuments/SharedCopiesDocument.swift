import Primitives

/// A page of the copies that are deleted with their originals. Both are named by their IDs.
@Memberwise public struct SharedCopiesDocument: APIDocument {
    @Memberwise public struct Copy: APIDocument {
        public let id: String
        public let original: String
    }

    public let copies: [Copy]
    public let nextCursor: String?
}

import OrderedStorage
import Primitives
import Wire

/// Returns a `DerivedKind` of a file's content. The edge has checked the right to read the
/// file.
@Wire public struct DerivedQuery: Query {
    public static let rules = QueryRules(tag: 247, mayAnswerFromMemory: true)

    @Label("_") public let kind: DerivedKind
    @Label("of") public let manifest: ManifestID
    @Label("in") public let drive: BucketName

    public var slot: Slot? { self.drive.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<FoundDerived> {
        let drive = view.drive(self.drive)
        guard let row = try drive.currentResult(self.kind, of: self.manifest) else {
            guard let state = try drive.row(),
                try view.manifest(self.manifest, in: self.drive) != nil
            else { return .absent }
            return .found(state.hasSpace(for: self.kind) ? .missing : .noSpace)
        }
        if let failure = row.derivation.failure { return .found(.failed(failure)) }
        guard let head = row.head else { return .found(.empty) }
        return .found(.stored(try FoundObject(head, in: self.drive, withManifest: true, view)))
    }
}

/// The result of a `DerivedQuery`.
@Wire public enum FoundDerived: WireMessage, Equatable {
    @Tag(1) case stored(FoundObject)
    /// The result has no bytes.
    @Tag(2) case empty
    @Tag(3) case failed(DecodeFailure)
    /// There is no result yet.
    @Tag(4) case missing
    /// There is no result, and the drive has no space for it.
    @Tag(5) case noSpace
}

import Primitives
import Wire

/// The position at which a listing page begins.
public protocol ListCursor: WireMessage, Equatable, Sendable {
    static var beginning: Self { get }
}

/// A request for one page of a bucket's objects, versions or uploads, ordered by key.
@Wire public struct ListRequest<Start: ListCursor>: WireMessage, Equatable {
    public let bucket: BucketName
    /// Restricts the listing to keys that begin with these bytes.
    @Limit(CatalogLimits.objectKeyBytes.upperBound) public private(set) var prefix: [UInt8] = []
    /// Groups keys that are equal up to the first delimiter after the prefix into one common
    /// prefix. An empty delimiter disables grouping.
    @Limit(CatalogLimits.delimiterBytes) public private(set) var delimiter: [UInt8] = []
    public private(set) var start: Start = .beginning
    /// The maximum number of entries and common prefixes combined, up to `CatalogLimits.listPage`.
    @Limit(CatalogLimits.listPage) public private(set) var limit: Int = CatalogLimits.listPage
}

/// One page of a bucket's objects, versions or uploads.
public typealias ListPage<Entry: WireMessage & Equatable, Start> = Page<ListedKey<Entry>, Start>

/// An element of a `ListPage`.
@Wire public enum ListedKey<Entry: WireMessage & Equatable>: WireMessage, ListElement, Equatable {
    @Tag(0) case entry(Entry)
    @Tag(1) @Limit(CatalogLimits.objectKeyBytes.upperBound) case commonPrefix([UInt8])

    public var listed: Self { self }
}

/// Stands for any `ListedKey`, because an extension can't have generic parameters of its own.
public protocol ListElement {
    associatedtype Entry: WireMessage, Equatable
    var listed: ListedKey<Entry> { get }
}

extension Page where Element: ListElement {
    public var entries: [Element.Entry] {
        self.compactMap { if case .entry(let entry) = $0.listed { entry } else { nil } }
    }

    public var commonPrefixes: [[UInt8]] {
        self.compactMap { if case .commonPrefix(let prefix) = $0.listed { prefix } else { nil } }
    }
}

/// The cursor of a listing in which a key can have several entries: uploads or versions.
@Wire public enum MemberListStart<Member: WireMessage & Equatable & Sendable>: ListCursor {
    @Tag(0) case beginning
    /// After all entries of this key, as requested by `key-marker` alone.
    @Tag(1) @Limit(CatalogLimits.objectKeyBytes.upperBound) case afterKey([UInt8])
    /// After this entry, as requested by `key-marker` with `version-id-marker` or
    /// `upload-id-marker`, or following a page that ended with it.
    @Tag(2) @Limit(CatalogLimits.objectKeyBytes.upperBound) case after([UInt8], Member)
    /// After every key with this prefix, following a page that ended with a common prefix.
    @Tag(3) @Limit(CatalogLimits.objectKeyBytes.upperBound) case afterPrefix([UInt8])
}

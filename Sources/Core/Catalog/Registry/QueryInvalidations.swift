import Primitives

// The queries whose results a lease may depend on, with the invalidations that end it. Commands
// issue those; `DriveTree` derives them from the rows that it writes. See `Query.invalidations`.

extension [Invalidation] {
    /// Covers a change to a bucket's owner, settings or revoked URLs.
    public static func settings(of bucket: BucketName) -> Self {
        [.access(bucket), .bucket(bucket)]
    }

    /// Covers a change to a drive's folders, grants or links.
    fileprivate static func permissions(in drive: BucketName) -> Self {
        .settings(of: drive) + [.allFiles(drive)]
    }
}

extension BucketQuery {
    public func invalidations(of result: QueryResult<Answer>) -> [Invalidation]? {
        .settings(of: self.name)
    }
}

extension URLKeysQuery {
    public func invalidations(of result: QueryResult<Answer>) -> [Invalidation]? { [.urlKeys] }
}

extension ObjectQuery {
    public func invalidations(of result: QueryResult<Answer>) -> [Invalidation]? {
        [.object(self.bucket, self.key), .bucket(self.bucket)]
    }
}

extension UserQuery {
    public func invalidations(of result: QueryResult<Answer>) -> [Invalidation]? {
        [.access(self.name.drive)]
    }
}

extension UserSessionQuery {
    public func invalidations(of result: QueryResult<Answer>) -> [Invalidation]? {
        result.found.map { [.access($0.user.name.drive)] }
    }
}

extension ShareLinkQuery {
    /// Downloads are counted without an invalidation, so a link with a limit has none.
    public func invalidations(of result: QueryResult<Answer>) -> [Invalidation]? {
        guard let link = result.found, link.options.maxDownloads == nil else { return nil }
        return .permissions(in: link.item.drive)
    }
}

extension ShareLinksQuery {
    public func invalidations(of result: QueryResult<Answer>) -> [Invalidation]? {
        self.path.names.isEmpty ? .permissions(in: self.drive) : nil
    }
}

extension ItemQuery {
    /// It leaves out a folder's sums, which change with every file below it and decide nothing.
    public func invalidations(of result: QueryResult<Answer>) -> [Invalidation]? {
        guard let item = result.found?.item else { return nil }
        let file = DriveItem(item.number, in: self.drive)
        return .permissions(in: self.drive) + (item.isFolder ? [] : [.file(file)])
    }
}

extension ThumbnailQuery {
    public func invalidations(of result: QueryResult<Answer>) -> [Invalidation]? {
        // The result doesn't say which file a name has led to.
        guard self.path.names.isEmpty else { return nil }
        return .permissions(in: self.drive) + [.file(DriveItem(self.path.start, in: self.drive))]
    }
}

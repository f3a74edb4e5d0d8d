import IORuntime
import Primitives

extension FolderTree {
    /// Renames a file or link, or throws `.exists`. Into another subvolume it is copied, so nobody
    /// may write to it. It appears there complete, and is durable before the original is removed.
    func move(_ from: [UInt8], to: [UInt8]) throws(FileError) {
        do { return try self.rename(from, to: to) } catch {
            guard error.isCrossDevice else { throw error }
        }
        guard let status = try self.status(from) else {
            throw .notFound(path: String(repairing: from))
        }
        let draft = StatePath.temporary("copy.\(status.identity.inode)", beside: to)
        do { try self.remove(draft) } catch .notFound {}
        do {
            if status.kind == .symbolicLink {
                try self.createLink(draft, to: self.readLink(from))
            } else {
                try self.copyFile(from, to: draft)
                try self.copyPermissions(from: from, to: draft)
            }
            try self.setModified(draft, nanoseconds: status.modifiedNanoseconds)
            try self.sync([draft])
            try self.rename(draft, to: to)
        } catch {
            do { try self.remove(draft) } catch .notFound {}
            throw error
        }
        try self.sync([to])
        try self.remove(from)
    }
}

import Catalog
import Formats
import Gateway
import ObjectAccess
import Primitives

extension MemberListingRequest<VersionName> {
    package func document(
        of page: VersionPage, in bucket: BucketName, owner: OwnerID
    ) -> XMLWriter {
        XMLWriter(s3: "ListVersionsResult") { xml in
            xml.element("Name", bucket.text)
            xml.element("Prefix", utf8: self.encoded(self.prefix))
            xml.element("KeyMarker", utf8: self.encoded(self.keyMarker))
            xml.element("VersionIdMarker", self.memberMarker?.text ?? "")
            if let next = page.next {
                xml.element("NextKeyMarker", utf8: self.encoded(next.key))
                if let version = next.member { xml.element("NextVersionIdMarker", version.text) }
            }
            xml.element("MaxKeys", self.limit)
            if !self.delimiter.isEmpty {
                xml.element("Delimiter", utf8: self.encoded(self.delimiter))
            }
            if self.encodesNames { xml.element("EncodingType", "url") }
            xml.element("IsTruncated", page.next != nil)
            for version in page.entries {
                xml.version(version, key: self.encoded(version.key.utf8), owner)
            }
            xml.commonPrefixes(page.commonPrefixes.map(self.encoded))
        }
    }
}

extension XMLWriter {
    fileprivate mutating func version(_ version: ListedVersion, key: [UInt8], _ owner: OwnerID) {
        let name = VersionName(of: version.id).text
        func identify(_ xml: inout XMLWriter) {
            xml.element("Key", utf8: key)
            xml.element("VersionId", name)
            xml.element("IsLatest", version.isLatest)
        }
        switch version.content {
        case .object(let object):
            self.element("Version") { xml in
                identify(&xml)
                xml.objectDetails(of: object, owner)
            }
        case .deleteMarker(_, _, let time):
            self.element("DeleteMarker") { xml in
                identify(&xml)
                xml.element("LastModified", ISOTime.text(time))
                xml.owner(owner)
            }
        }
    }
}

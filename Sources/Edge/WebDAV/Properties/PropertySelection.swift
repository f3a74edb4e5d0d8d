import Catalog
import Formats
import HTTPSyntax

/// The properties that a client requests (`propfind`, RFC 4918 §14.20).
package enum PropertySelection: Equatable {
    case named([XMLName])
    /// The `allprop` live properties, all dead properties, and those named in `include`.
    case all(and: [XMLName])
    case names

    /// The maximum size of the XML that the requested names add to each item. The mobile apps need
    /// about 3 KB.
    private static let maxNamesBytes = 16 << 10
    private static let lockDetails: [XMLName] =
        AppLock.Property.allCases.filter { $0 != .lock }.map { $0.name }

    /// Returns the distinct names of the properties in an element.
    ///
    /// - Throws: Status 413 if they exceed `maxNamesBytes`.
    package static func propertyNames(in element: XMLElement?) throws -> [XMLName] {
        try self.distinct((element?.children ?? []).map(\.fullName))
    }

    /// Returns the names without repetitions, or throws status 413 like `propertyNames`.
    static func distinct(_ names: [XMLName]) throws -> [XMLName] {
        var seen: Set<XMLName> = []
        let names = names.filter { seen.insert($0).inserted }
        var xml = MultiStatus.makeWriter(hasDeclaration: false)
        for name in names { DAVProperty(name).write(to: &xml) }
        guard xml.bytes.count <= self.maxNamesBytes else {
            throw DAVProblem(.contentTooLarge, "The request names too many properties")
        }
        return names
    }

    /// Parses a PROPFIND body. `nil` selects all properties.
    ///
    /// - Throws: `DAVProblem` if it isn't a valid `propfind` element.
    package init(_ document: XMLElement?) throws {
        guard let document else {
            self = .all(and: [])
            return
        }
        guard document.fullName == .dav("propfind") else {
            throw DAVProblem.malformed("The request body must be a propfind element")
        }
        if let names = document.first(.dav("prop")) {
            self = .named(try Self.propertyNames(in: names))
        } else if document.first(.dav("allprop")) != nil {
            self = .all(and: try Self.propertyNames(in: document.first(.dav("include"))))
        } else if document.first(.dav("propname")) != nil {
            self = .names
        } else {
            throw DAVProblem.malformed("propfind must contain prop, allprop or propname")
        }
    }

    /// Adds a virtual resource to the response, with the selected ones among `values`.
    package func describe(
        _ values: [DAVProperty], at href: String,
        in response: inout MultiStatus
    ) {
        response.add(href, self.groups(of: values))
    }

    private func groups(of values: [DAVProperty]) -> MultiStatus.Groups {
        switch self {
        case .named(let names):
            let known = values.filter { names.contains($0.name) }
            let missing = names.filter { name in !values.contains { $0.name == name } }
            return [(.ok, known), (.notFound, missing.map { DAVProperty($0) })]
        case .all: return [(.ok, values)]
        case .names: return [(.ok, values.map { DAVProperty($0.name) })]
        }
    }

    /// Returns the selection without a property that the client can't parse.
    func without(_ name: XMLName?) -> PropertySelection {
        guard case .named(let names) = self, let name else { return self }
        return .named(names.filter { $0 != name })
    }

    /// The selection for an item that isn't locked. Reporting each detail of a lock as missing
    /// would lengthen every listing.
    var withoutLockDetails: PropertySelection {
        guard case .named(let names) = self, names.contains(AppLock.flag) else { return self }
        return .named(names.filter { !Self.lockDetails.contains($0) })
    }

    /// Returns whether the value of a live property is requested.
    func includes(_ name: XMLName) -> Bool {
        switch self {
        case .named(let names): names.contains(name)
        case .all(let names): names.contains(name) || LiveProperty.named(name)?.isInAllprop == true
        case .names: false
        }
    }

    var needsLocks: Bool { self.includes(.dav("lockdiscovery")) }
    var needsAppLocks: Bool { AppLock.Property.allCases.contains { self.includes($0.name) } }
    var needsQuota: Bool { self.includes(.dav("quota-available-bytes")) }

    var needsPermissions: Bool {
        self.includes(.ownCloud("permissions")) || self.includes(.sharePermissions)
    }

    /// Whether the client asks which items are shared.
    var needsSharees: Bool { self.includes(.shareTypes) || self.includes(.sharees) }

    /// Whether `data-fingerprint` is requested. Desktop clients do so only for their sync root.
    var includesFingerprint: Bool {
        guard case .named(let names) = self else { return false }
        return names.contains(.ownCloud("data-fingerprint"))
    }
}

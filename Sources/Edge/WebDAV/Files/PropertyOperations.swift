import Catalog
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// Lists folders and reads properties, and changes those that clients have made.
enum PropertyOperations {
    // MARK: Reading

    /// Which properties a client wants.
    enum Wanted: Equatable {
        case named([XMLName])
        /// The usual ones and all that clients have made, and some by name.
        case all(and: [XMLName])
        case names

        /// The most XML that the requested names may add to each item. Phones ask for about 3 KB.
        private static let maxNamesBytes = 16 << 10

        /// The distinct names of the properties in an element.
        ///
        /// - Throws: Status 413 if they exceed `maxNamesBytes`.
        static func propertyNames(in element: XMLElement?) throws(DAVProblem) -> [XMLName] {
            var seen: Set<XMLName> = []
            let names = (element?.children ?? []).map(\.fullName).filter {
                seen.insert($0).inserted
            }
            let sizeBytes = names.reduce(0) { $0 + MultiStatus.element($1, "").utf8.count }
            guard sizeBytes <= self.maxNamesBytes else {
                throw DAVProblem(.contentTooLarge, "The request names too many properties")
            }
            return names
        }

        init(_ document: XMLElement?) throws(DAVProblem) {
            guard let document else {
                self = .all(and: [])
                return
            }
            guard document.fullName == .dav("propfind") else {
                throw .malformed("The body must be a propfind")
            }
            if let names = document.first(.dav("prop")) {
                self = .named(try Self.propertyNames(in: names))
            } else if document.first(.dav("allprop")) != nil {
                self = .all(and: try Self.propertyNames(in: document.first(.dav("include"))))
            } else if document.first(.dav("propname")) != nil {
                self = .names
            } else {
                throw .malformed("A propfind has one of prop, allprop and propname")
            }
        }

        /// Describes what is no item of a drive.
        func describe(
            _ values: [(name: XMLName, value: String)], at href: String,
            in answer: inout MultiStatus
        ) {
            answer.add(href, self.groups(of: values))
        }

        private func groups(of values: [(name: XMLName, value: String)]) -> MultiStatus.Groups {
            switch self {
            case .named(let names):
                let known = values.filter { names.contains($0.name) }
                let missing = names.filter { name in !values.contains { $0.name == name } }
                return [
                    (.ok, known.map { MultiStatus.element($0.name, $0.value) }),
                    (.notFound, missing.map { MultiStatus.element($0, "") }),
                ]
            case .all: return [(.ok, values.map { MultiStatus.element($0.name, $0.value) })]
            case .names: return [(.ok, values.map { MultiStatus.element($0.name, "") })]
            }
        }

        /// Without a property that the client can't read.
        func without(_ name: XMLName?) -> Wanted {
            guard case .named(let names) = self, let name else { return self }
            return .named(names.filter { $0 != name })
        }

        var hasTags: Bool {
            switch self {
            case .named(let names): names.contains(.dav("getetag"))
            case .all: true
            case .names: false
            }
        }

        var needsRoom: Bool {
            switch self {
            case .named(let names), .all(let names):
                names.contains(where: LiveProperty.quotaNames.contains)
            case .names: false
            }
        }
    }

    private static func isFolder(
        _ path: DAVPath, _ request: DAVRequest
    ) async throws(DAVProblem) -> Bool {
        guard case .item(let drive, let item) = path.place else { return true }
        return try await request.find(item, in: drive)?.item.isFolder == true
    }

    static func find(_ request: DAVRequest, _ path: DAVPath) async throws(DAVProblem) {
        let depth = try request.depth(else: .infinity)
        let quirks = ClientQuirks(request.head)
        let wanted = try Wanted(try await request.document()).without(quirks.unreadableProperty)
        // RFC 4918 §10.2: a file ignores the depth.
        if depth == .infinity, try await self.isFolder(path, request) {
            throw DAVProblem(
                .forbidden, "Folders are listed one at a time: send Depth: 0 or Depth: 1",
                condition: "propfind-finite-depth")
        }
        guard case .item(let drive, let item) = path.place else {
            return try await DriveList.respond(request, wanted, depth)
        }
        var listing = Listing(
            drive: drive, folder: item,
            href: path.base + DAVPath.escaped(item.names.map(\.description)), wanted: wanted,
            hasChildren: depth == .children, request: request)
        listing.mount = path.mount
        if path.isMount { listing.displayName = path.mount?.name.description }
        if path.isTreeRoot { listing.mounts = try await FoundMounts(request) }
        if wanted.needsRoom { listing.roomBytes = try await self.room(in: drive, request) }
        var answer = MultiStatus()
        do throws(DAVProblem) { try await listing.add(to: &answer) } catch {
            guard error.status == .notFound else { throw error }
            if try await CollectingFolders.answer(request, path, wanted) { return }
            if depth == .children { try await request.checkFolder(ofMissing: item, in: drive) }
            throw error
        }
        try await request.respond(answer) { (answer) async throws(DAVProblem) in
            guard !listing.isAtEnd else { return false }
            try await listing.add(to: &answer)
            return true
        }
    }

    /// How many bytes a drive has left; nil for users who see only a part of it. Without a limit it is what the client
    /// expects then.
    static func room(
        in drive: BucketName, _ request: DAVRequest
    ) async throws(DAVProblem) -> Int64? {
        do throws(DriveError) {
            let use = try await request.drives.ask(
                DriveQuery(drive, for: request.subject), deadline: request.deadline)
            return use.row.freeBytes(beside: use.root).map { Int64(clamping: $0) }
                ?? ClientQuirks(request.head).unlimitedRoom
        } catch {
            guard case .refused = error else { throw DAVProblem(error) }
            return nil
        }
    }

    /// Writes the properties of an item in the order in which the client has asked for them.
    static func describe(
        _ view: ItemView, at href: String, _ wanted: Wanted, in answer: inout MultiStatus
    ) {
        answer.add(href, self.groups(of: view, wanted))
    }

    private static func groups(of view: ItemView, _ wanted: Wanted) -> MultiStatus.Groups {
        let dead = DeadProperties(of: view.item)
        var found: [String] = []
        var missing: [String] = []
        func add(_ names: [XMLName]) {
            for name in names {
                if let value = LiveProperty.named(name)?.value(view) {
                    found.append(MultiStatus.element(name, value))
                } else if let property = dead[name] {
                    found.append(MultiStatus.element(property))
                } else {
                    missing.append(MultiStatus.element(name, ""))
                }
            }
        }
        switch wanted {
        case .named(let names): add(names)
        case .all(let others):
            for property in LiveProperty.all where property.isUsual {
                guard let value = property.value(view) else { continue }
                found.append(MultiStatus.element(property.name, value))
            }
            found += dead.all.map(MultiStatus.element)
            add(others.filter { LiveProperty.named($0)?.isUsual != true && dead[$0] == nil })
        case .names:
            found = LiveProperty.all.filter { $0.value(view) != nil }.map(\.name)
                .map { MultiStatus.element($0, "") }
            found += dead.all.map { MultiStatus.element($0.fullName, "") }
        }
        return [(.ok, found), (.notFound, missing)]
    }

    // MARK: Changing

    private enum Patch {
        case set(XMLElement)
        case remove(XMLName)

        var name: XMLName {
            switch self {
            case .set(let property): property.fullName
            case .remove(let name): name
            }
        }
    }

    /// All changes are made, or none (RFC 4918 §9.2).
    static func patch(_ request: DAVRequest, _ path: DAVPath) async throws(DAVProblem) {
        let patches = try self.patches(try await request.document())
        let target = try await request.target(path, withFolder: false)
        guard let place = target.place, ClientQuirks(request.head).means(place, by: target.path)
        else { throw .notFound }
        let item = place.item
        try await request.check(target, .item)
        let before = Description(of: item)
        var description = before
        let refused = patches.filter { !description.take($0) }
        var status = Status.ok
        if !refused.isEmpty {
            status = .forbidden
        } else if !description.properties.fits(item) {
            status = .insufficientStorage
        } else if description != before {
            try await self.store(description, on: item, at: target, request)
        }
        var answer = MultiStatus()
        let isRefused = { (patch: Patch) in
            status != .ok && (refused.isEmpty || refused.contains { $0.name == patch.name })
        }
        let others = status == .ok ? Status.ok : .failedDependency
        answer.add(
            path.base + DAVPath.escaped(target.path.names.map(\.description)),
            [
                (status, patches.filter(isRefused).map { MultiStatus.element($0.name, "") }),
                (
                    others,
                    patches.filter { !isRefused($0) }.map { MultiStatus.element($0.name, "") }
                ),
            ])
        try await request.respond(answer)
    }

    /// What clients can say of an item.
    private struct Description: Equatable {
        private let isFolder: Bool
        private let checksums: [String]
        private(set) var properties: DeadProperties
        private(set) var modifiedNanoseconds: Int64?

        init(of item: Item) {
            self.isFolder = item.isFolder
            self.checksums = item.file.map { FileChecksums($0.head).all } ?? []
            self.properties = DeadProperties(of: item)
            self.modifiedNanoseconds = item.file?.details.modifiedNanoseconds
        }

        /// False if only the server can say this, or if it makes no sense.
        mutating func take(_ patch: Patch) -> Bool {
            // rclone repeats the checksum of a file when it sets the date.
            if case .set(let sums) = patch, patch.name == XMLName(XMLName.ownCloud, "checksums") {
                return !sums.children.isEmpty
                    && sums.children.allSatisfy { self.checksums.contains($0.text) }
            }
            let isDate = LiveProperty.dateNames.contains(patch.name)
            guard isDate || LiveProperty.named(patch.name) == nil else { return false }
            switch patch {
            case .set(let property) where isDate && !self.isFolder:
                let words = property.text.split(whereSeparator: \.isWhitespace)
                guard let time = Self.nanoseconds(words.joined(separator: " ")) else {
                    return false
                }
                self.modifiedNanoseconds = time
            case .set(let property): self.properties.set(property)
            case .remove(let name): self.properties.remove(name)
            }
            return true
        }

        /// A date of HTTP, or seconds since 1970.
        private static func nanoseconds(_ text: String) -> Int64? {
            let date = HTTPDate.parse(Array(text.utf8)[...])
            return (date.map { Double($0.milliseconds / 1_000) } ?? Double(text))
                .flatMap(FileOperations.nanoseconds)
        }
    }

    private static func store(
        _ description: Description, on item: Item, at target: DAVTarget, _ request: DAVRequest
    ) async throws(DAVProblem) {
        let precondition = ItemPrecondition.revision(item.revision)
        guard let file = item.file else {
            _ = try await request.change(
                SetProperties(
                    description.properties.bytes, of: target.path, in: target.drive,
                    by: request.subject,
                    precondition: precondition))
            return
        }
        var attributes = file.head.attributes
        attributes.metadata = description.properties.headers(beside: attributes.metadata)
        _ = try await request.change(
            DescribeFile(
                target.path, in: target.drive, by: request.subject, attributes: attributes,
                modifiedNanoseconds: description.modifiedNanoseconds, precondition: precondition))
    }

    private static func patches(_ document: XMLElement?) throws(DAVProblem) -> [Patch] {
        guard let document, document.fullName == .dav("propertyupdate") else {
            throw .malformed("The body must be a propertyupdate")
        }
        var patches: [Patch] = []
        for change in document.children {
            let properties = change.first(.dav("prop"))?.children ?? []
            if change.fullName == .dav("set") { patches += properties.map { .set($0) } }
            if change.fullName == .dav("remove") {
                patches += properties.map { .remove($0.fullName) }
            }
        }
        guard !patches.isEmpty else { throw .malformed("The propertyupdate changes nothing") }
        return patches
    }
}

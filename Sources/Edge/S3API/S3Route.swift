import Catalog
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// One operation of S3: how a request names it, and the function that answers it.
package struct S3Route: Sendable {
    /// What an operation is about.
    enum Resource: Hashable, Sendable {
        case service
        case bucket
        case object
    }

    typealias ServiceAnswer = @Sendable (S3Request) async throws(S3Refusal) -> Void
    typealias BucketAnswer = @Sendable (BucketName, S3Request) async throws(S3Refusal) -> Void
    typealias ObjectAnswer = @Sendable (ObjectName, S3Request) async throws(S3Refusal) -> Void

    enum Answer: Sendable {
        case service(ServiceAnswer)
        /// - `isOwned`: whether the bucket must exist, and the requester must have the right to it.
        case bucket(BucketAnswer, isOwned: Bool)
        case object(ObjectAnswer)
    }

    /// Amazon's name for the operation.
    package let name: String
    let method: HTTPSyntax.Method
    /// The parameter that distinguishes the operation from others of its method; empty: none.
    let subresource: String
    /// Other parameters that the request may have. Reads may have any that names no operation.
    let parameters: Set<String>
    let answer: Answer

    var resource: Resource {
        switch self.answer {
        case .service: .service
        case .bucket: .bucket
        case .object: .object
        }
    }

    static func service(
        _ method: HTTPSyntax.Method, _ name: String, _ answer: @escaping ServiceAnswer
    ) -> S3Route {
        S3Route(
            name: name, method: method, subresource: "", parameters: [], answer: .service(answer))
    }

    static func bucket(
        _ method: HTTPSyntax.Method, _ subresource: String, _ name: String, isOwned: Bool = true,
        _ answer: @escaping BucketAnswer
    ) -> S3Route {
        S3Route(
            name: name, method: method, subresource: subresource, parameters: [],
            answer: .bucket(answer, isOwned: isOwned))
    }

    static func object(
        _ method: HTTPSyntax.Method, _ subresource: String, _ name: String,
        allowing parameters: Set<String> = [], _ answer: @escaping ObjectAnswer
    ) -> S3Route {
        S3Route(
            name: name, method: method, subresource: subresource, parameters: parameters,
            answer: .object(answer))
    }

    // MARK: Finding one

    private struct Key: Hashable {
        let resource: Resource
        let method: HTTPSyntax.Method
        let subresource: String
    }

    private static let byKey = Dictionary(
        uniqueKeysWithValues: Self.all.map {
            (Key(resource: $0.resource, method: $0.method, subresource: $0.subresource), $0)
        })

    /// The operation that a request names. Throws if there is none, or if a parameter names
    /// another.
    static func find(
        _ method: HTTPSyntax.Method, _ resource: Resource, _ query: S3Query
    ) throws(S3Refusal) -> S3Route {
        let named = query.parameters.lazy.compactMap {
            Self.byKey[Key(resource: resource, method: method, subresource: $0.name)]
        }.first
        let plain = Self.byKey[Key(resource: resource, method: method, subresource: "")]
        guard let route = named ?? plain else {
            let methods = Self.methods(of: resource)
            guard methods.contains(method) else {
                throw .methodNotAllowed(
                    but: methods.map(\.description).joined(separator: ", "))
            }
            throw S3Refusal(.notImplemented)
        }
        let known = route.parameters.union([route.subresource])
        switch method {
        case .get, .head: try query.refuseSubresources(but: known)
        case .put, .post, .delete, .options, .patch, .other: try query.refuseAll(but: known)
        }
        return route
    }

    private static func methods(of resource: Resource) -> [HTTPSyntax.Method] {
        let taken = Set(Self.all.filter { $0.resource == resource }.map(\.method))
        return [.get, .head, .put, .post, .delete].filter(taken.contains)
    }
}

/// An operation of S3 with the bucket and key that it is about.
package struct S3Call: Sendable {
    package let route: S3Route
    package let bucket: BucketName?
    package let key: ObjectKey?

    /// Reads method, path and query.
    ///
    /// - Parameter path: `/BUCKET/KEY`, not decoded.
    package init(
        _ method: HTTPSyntax.Method, path: ArraySlice<UInt8>, query: S3Query
    ) throws(S3Refusal) {
        let (bucket, key) = try Self.split(path)
        guard let bucket else {
            self.route = try S3Route.find(method, .service, query)
            self.bucket = nil
            self.key = nil
            return
        }
        guard let name = String(validating: bucket, as: UTF8.self).flatMap(BucketName.init) else {
            throw S3Refusal(.invalidBucketName)
        }
        self.bucket = name
        if key.isEmpty {
            self.route = try S3Route.find(method, .bucket, query)
            self.key = nil
            return
        }
        guard CatalogLimits.objectKeyBytes.contains(key.count) else {
            throw S3Refusal(.keyTooLong)
        }
        guard let key = ObjectKey(utf8: key) else {
            throw S3Refusal(.invalidURI, "The key is not UTF-8")
        }
        self.route = try S3Route.find(method, .object, query)
        self.key = key
    }

    /// Whether a path names a bucket and no key.
    static func isOfBucket(_ path: ArraySlice<UInt8>) -> Bool {
        let name = path.dropFirst()
        let end = name.firstIndex(of: UInt8(ascii: "/")) ?? name.endIndex
        return !name.isEmpty && end >= name.endIndex - 1
    }

    /// The first segment, and everything after its slash. Both are decoded and not normalised.
    private static func split(
        _ path: ArraySlice<UInt8>
    ) throws(S3Refusal) -> (bucket: [UInt8]?, key: [UInt8]) {
        guard path.first == UInt8(ascii: "/") else { throw .methodNotAllowed(but: "GET") }
        let rest = path.dropFirst()
        if rest.isEmpty { return (nil, []) }
        let slash = rest.firstIndex(of: UInt8(ascii: "/")) ?? rest.endIndex
        guard let bucket = PercentCoding.decode(rest[..<slash]),
            let key = PercentCoding.decode(rest[slash...].dropFirst())
        else { throw S3Refusal(.invalidURI) }
        return (bucket, key)
    }

    /// Answers the request, if the requester may do this.
    func answer(_ request: S3Request) async throws(S3Refusal) {
        switch (self.route.answer, self.bucket, self.key) {
        case (.service(let answer), _, _): try await answer(request)
        case (.bucket(let answer, let isOwned), let bucket?, _):
            if isOwned { try await request.authorise(self.route.name, .bucket(bucket)) }
            try await answer(bucket, request)
        case (.object(let answer), let bucket?, let key?):
            let object = ObjectName(bucket: bucket, key: key)
            try await request.authorise(self.route.name, .object(object))
            try await answer(object, request)
        case (.bucket, nil, _), (.object, _, _):
            throw S3Refusal(.internalError, cause: "\(self.route.name) without its resource")
        }
    }
}

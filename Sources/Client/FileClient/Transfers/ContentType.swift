import IORuntime

enum ContentType {
    /// Returns the Content-Type header for an object's name, or none if the type is unknown.
    static func headers(for object: RemotePath) -> [(name: String, value: String)] {
        let name = UploadPlan.lastComponent(of: object.key)
        return MediaTypes.system.type(ofFileNamed: name).map { [("content-type", $0)] } ?? []
    }
}

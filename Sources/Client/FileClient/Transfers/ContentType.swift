import IORuntime

enum ContentType {
    /// The field for an object with this key; none if the name does not say.
    static func headers(for object: RemotePath) -> [(name: String, value: String)] {
        let name = UploadPlan.lastComponent(of: object.key)
        return MediaTypes.system.type(ofFileNamed: name).map { [("content-type", $0)] } ?? []
    }
}

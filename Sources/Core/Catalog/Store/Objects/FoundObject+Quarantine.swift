extension ScanStatus {
    /// The verdict if it forbids reading, and otherwise `nil`.
    public var blockingVerdict: ScanVerdict? { self.mayRead ? nil : self.verdict }
}

extension FoundObject {
    /// The verdict that keeps this content from being read, or `nil` if none does.
    public var blockingVerdict: ScanVerdict? { self.scan?.blockingVerdict }

    /// The content whatever its verdict, for work that sends none of it to a client.
    public var ignoringVerdict: FoundObject {
        FoundObject(self.head, self.manifest ?? self.withheldManifest)
    }

    /// A copy that is withheld until it has a verdict.
    public var awaitingVerdict: FoundObject {
        self.subject(to: ScanStatus(.pending, mayRead: false))
    }

    /// Returns the content under a verdict, which may withhold its manifest.
    func subject(to status: ScanStatus?) -> FoundObject {
        let isWithheld = status?.mayRead == false
        var object = FoundObject(self.head, isWithheld ? nil : self.manifest)
        object.scan = status
        if isWithheld { object.withheldManifest = self.manifest }
        return object
    }
}

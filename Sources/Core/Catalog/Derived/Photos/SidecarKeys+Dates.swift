import Primitives

extension SidecarKeys {
    /// Returns the date of the sidecar that fits a photo best.
    ///
    /// - Parameter sidecars: The date for both of each sidecar's `own` hashes.
    func date(in sidecars: [UInt64: MediaDate]) -> MediaDate? {
        if let date = sidecars[self.own.exact] ?? sidecars[self.own.loose] { return date }
        if self.original == self.own { return nil }
        return sidecars[self.original.exact] ?? sidecars[self.original.loose]
    }
}

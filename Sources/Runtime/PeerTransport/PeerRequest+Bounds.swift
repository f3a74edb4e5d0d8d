extension PeerRequest {
    var bodyBytes: Int { self.body.reduce(0) { $0 + $1.count } }

    /// The error for a request that exceeds the size limits, or `nil` if it does not.
    var tooLarge: CallError? {
        if self.head.count > PeerLimits.headLimitBytes {
            return .tooLarge(sizeBytes: self.head.count, limitBytes: PeerLimits.headLimitBytes)
        }
        let size = self.bodyBytes
        return size > PeerLimits.bodyLimitBytes
            ? .tooLarge(sizeBytes: size, limitBytes: PeerLimits.bodyLimitBytes) : nil
    }
}

extension PeerResponse {
    /// Whether the response exceeds the size limits, so that its call fails.
    public var isTooLarge: Bool {
        self.head.count > PeerLimits.headLimitBytes
            || self.body.reduce(0) { $0 + $1.count } > PeerLimits.bodyLimitBytes
    }
}

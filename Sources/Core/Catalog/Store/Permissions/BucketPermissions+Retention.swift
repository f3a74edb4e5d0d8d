import Primitives

/// A bucket's default retention binds scoped keys, and everybody but its owner.
extension BucketPermissions {
    /// Returns the controls of the version that an allowed upload creates. A retention that ends a
    /// little before a binding default is extended to it.
    public func controls(for request: AccessRequest) -> ObjectControls {
        var controls = request.requested
        if let asked = controls.retention, let rule = self.defaultRetention(binding: request) {
            controls.retention?.until = max(asked.until, asked.since + rule.period)
        }
        return controls
    }

    /// Returns whether a request may complete an upload that was opened with these controls. The
    /// default may have been set or raised since.
    public func allowsCompletion(by request: AccessRequest, with controls: ObjectControls) -> Bool {
        guard let asked = controls.retention, let rule = self.defaultRetention(binding: request)
        else { return true }
        return asked.mode == rule.mode && asked.period >= rule.period
    }

    /// Returns whether the default allows the requested retention. Neither mode may replace the
    /// other: governance protects less, and compliance takes the bypass away from the owner.
    func respectsDefault(_ request: AccessRequest) -> Bool {
        guard let asked = request.requested.retention,
            let rule = self.defaultRetention(binding: request)
        else { return true }
        guard request.uploadStep == .start else {
            // `ChangeObject` refuses an earlier date.
            return asked.mode == rule.mode || asked.mode == request.existing?.retention?.mode
        }
        // Backup tools round their dates down, ours by up to a quarter of the default.
        return asked.mode == rule.mode
            && asked.period + ObjectRetention.clockAllowance >= rule.period * 0.75
    }

    private func defaultRetention(binding request: AccessRequest)
        -> ObjectLockConfiguration.DefaultRetention?
    {
        let isExempt = request.scope == nil && request.role(in: self.bucket) == .manager
        return isExempt ? nil : self.bucket.settings.objectLock?.defaultRetention
    }
}

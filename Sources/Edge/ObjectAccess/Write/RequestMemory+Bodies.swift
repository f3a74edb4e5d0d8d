import IORuntime

extension RequestMemory {
    /// Reads a whole body, or stops as soon as it has more than `maxBytes`. A body that is short,
    /// or only declared, reserves nothing.
    ///
    /// - Throws: `OverloadError` if the tenant gets no memory in time.
    package func collect(_ source: any BodySource, maxBytes: Int) async throws -> [UInt8] {
        var bytes: [UInt8] = []
        while bytes.count <= maxBytes {
            // `free` is how much more may arrive without a reservation. Ask for one byte beyond it:
            // if that byte arrives, the body isn't short, and `maxBytes` is reserved once.
            let free = Self.freeBytes / 4 - bytes.count
            let next = try await source.next(upTo: free < 0 ? 64 << 10 : free + 1)
            if next.isEmpty { break }
            if free >= 0, next.count > free {
                try await self.reserve(maxBytes, for: .body)
                bytes.reserveCapacity(maxBytes)
            }
            bytes += next
        }
        return bytes
    }
}

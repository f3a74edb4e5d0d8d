import IORuntime
import Primitives

/// Locates the `holdfast` executable, which the build puts next to all other programs and tests.
package enum HoldfastProgram {
    package static var path: String? {
        guard let own = ProgramEnvironment.executablePath, let slash = own.lastByteIndex(of: "/")
        else { return nil }
        return own[..<slash] + "/holdfast"
    }
}

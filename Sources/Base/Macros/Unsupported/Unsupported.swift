// `Package.swift` compiles this file in place of the macros if the toolchain lacks swift-syntax.

#error("Holdfast needs Linux, and swift.org's toolchain, which has swift-syntax in lib/swift/host")

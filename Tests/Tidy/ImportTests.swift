import Foundation
import TestSupport
import Testing

/// Compares the folders, `Package.swift`, `ARCHITECTURE.md` and the imports with each other.
struct ImportTests {
    /// The folders of `Sources`, from the bottom up.
    private static let layers = [
        "C", "Base", "Core", "Runtime", "Cluster", "Web", "Edge", "Client", "Programs", "Testing",
    ]

    /// A Swift target of `Package.swift`.
    private struct Target {
        let path: String
        let dependencies: Set<String>

        var name: String { URL(filePath: self.path).lastPathComponent }
    }

    private let targets: [Target]
    private var modules: [Target] { self.targets.filter { $0.path.hasPrefix("Sources/") } }
    /// The layer of each folder `Sources/<layer>/<module>`.
    private var layer: [String: String] = [:]

    init() throws {
        let declaration = try Regex(
            #"\.(?:target|executableTarget|testTarget)\(\s*name: "[\w-]+",\s*"#
                + #"(?:dependencies: \[([^\]]*)\],\s*)?path: "(?!Sources/(?:C/|Web"))([^"]+)""#)
        self.targets = try Checkout.text("Package.swift").matches(of: declaration).map { match in
            let names = (match[1].substring ?? "").split { !$0.isLetter && !$0.isNumber }
            return Target(
                path: String(match[2].substring ?? ""), dependencies: Set(names.map(String.init)))
        }
        try #require(self.targets.count > 60, "Package.swift could not be parsed")
        for layer in Self.layers {
            let folder = "\(Checkout.root)/Sources/\(layer)"
            for name in try FileManager.default.contentsOfDirectory(atPath: folder) {
                self.layer[name] = layer
            }
        }
    }

    private func imports(of target: Target) throws -> Set<String> {
        let lines = try SourceTree.search(
            #"^(\S+ )*?import \w+$"#, in: [target.path], named: "*.swift")
        return Set(lines.compactMap { $0.text.split(separator: " ").last.map(String.init) })
    }

    @Test func `a target depends on exactly the modules that it imports`() throws {
        let ours = Set(self.layer.keys).union(self.targets.map(\.name))
        for target in self.targets {
            // ClusterTests runs the program, and the compiler runs the macros.
            let declared = target.dependencies.subtracting(["holdfast", "Macros"])
            let imported = try self.imports(of: target).intersection(ours)
            #expect(imported.symmetricDifference(declared) == [], "\(target.name) in Package.swift")
        }
    }

    @Test func `imports point down`() throws {
        func height(_ module: String) throws -> Int {
            try #require(Self.layers.firstIndex(of: self.layer[module] ?? ""), "\(module)")
        }
        for module in self.modules {
            for imported in module.dependencies {
                #expect(try height(imported) <= height(module.name), "\(module.name): \(imported)")
            }
        }
    }

    /// With `imports point down`, this keeps the definition of the switch out of `holdfast`.
    @Test func `only the simulator can switch on rare paths and planted bugs`() throws {
        let importers = self.modules.filter { $0.dependencies.contains("CSimulation") }
        #expect(importers.map(\.name) == ["SimulatedRuntime"])
        let definitions = try SourceTree.search(
            #"holdfast_(simulation_hook|seal_observer) ="#, in: ["Sources"])
        #expect(Set(definitions.map(\.path)) == ["Sources/C/CSimulation/Hooks.c"])
    }

    @Test func `only simulations can make OpenSSL predictable`() throws {
        let importers = self.modules.filter { $0.dependencies.contains("CSeededRandom") }
        #expect(importers.map(\.name) == ["Simulation"])
        let replacements = try SourceTree.search(#"RAND_set_\w+\("#, in: ["Sources"])
        #expect(Set(replacements.map(\.path)) == ["Sources/C/CSeededRandom/SeededRandom.c"])
    }

    @Test func `roles and APIs don't import their siblings`() {
        let roles: Set = ["EdgeNode", "MetaNode", "StoreNode"]
        let apis: Set = ["S3API", "SignedURLs", "FilesAPI", "WebDAV", "WebUI"]
        for module in self.modules {
            for siblings in [roles, apis] where siblings.contains(module.name) {
                #expect(module.dependencies.isDisjoint(with: siblings), "\(module.name)")
            }
        }
    }

    @Test func `only IORuntime imports the C library, and cores take no locks`() throws {
        let ours = Set(self.layer.keys)
        for module in self.modules {
            var allowed: Set = self.layer[module.name] == "Core" ? [] : ["Synchronization"]
            if module.name == "IORuntime" { allowed.insert("Glibc") }
            let others = try self.imports(of: module).subtracting(ours).subtracting(allowed)
            #expect(others == [], "\(module.name)")
        }
    }

    @Test func `every module is introduced in the architecture and in its main file`() throws {
        let architecture = try Checkout.text("ops/design/ARCHITECTURE.md")
        let shims = self.layer.filter { $0.value == "C" }.keys
        for name in self.modules.map(\.name) + shims {
            #expect(architecture.range(of: "`\(name)`") != nil, "\(name)")
        }
        for module in self.modules {
            let starts = try SourceTree.search("^// \(module.name) ", in: [module.path])
            #expect(starts.count(where: { $0.line == 1 }) == 1, "\(module.name)")
        }
    }
}

import Primitives

/// The modules of a page in two scripts: what it needs at once, and the rest.
///
/// A browser asks for two files instead of ninety. The page loads the second one as soon as it has shown something, since the
/// edge that it came from may be gone later.
package struct PageScript {
    package let first: String
    /// Empty if the first script has everything.
    package let rest: String

    /// - Parameters:
    ///   - start: the path of the module that runs at once. The others run when the first module imports them.
    ///   - restName: the name under which browsers find the second script.
    ///   - modules: texts by path. They use a part of the syntax for modules (ECMAScript 2025 §16.2): each `import`
    ///     is a statement of its own at the beginning of a line, and `export` stands before a declaration. Those that
    ///     the start doesn't lead to are left out.
    package init(_ modules: [String: String], start: String, restName: String) {
        let bodies = modules.reduce(into: [:]) { $0[$1.key] = Self.body(of: $1.value, at: $1.key) }
        // The start itself loads what it shows first.
        let shown = Self.paths(after: "load(\"", in: bodies[start] ?? "")
        let first = Self.reached(from: [start] + shown, by: ["use(\""], in: bodies)
        let all = Self.reached(from: [start], by: ["use(\"", "load(\""], in: bodies)
        let rest = all.subtracting(first)
        let loading =
            rest.isEmpty
            ? "const load = async path => use(path);"
            : """
            // A browser remembers that a script didn't come, but only by its whole address.
            const loadRest = async (attempt = "") => {
                const {modules: rest} = await import(`./\(restName)${attempt}`);
                Object.assign(modules, rest(use, load));
            };
            const load = async path => {
                if (!modules[path]) await loadRest().catch(() => loadRest(`?${Date.now()}`));
                return use(path);
            };
            """
        // With the first line V8 compiles all functions while they arrive, and not on the main thread
        // (WICG, Explicit JavaScript Compile Hints).
        self.first = """
            //# allFunctionsCalledOnLoad
            // Modules of the page, each as a function that returns what it exports.
            {
            const made = {};
            const use = path => made[path] ??= modules[path]();
            \(loading)
            const modules = {
            \(Self.functions(first, bodies))};
            use("\(start)");
            }

            """
        self.rest =
            rest.isEmpty
            ? ""
            : """
            export const modules = (use, load) => ({
            \(Self.functions(rest, bodies))});

            """
    }

    private static func functions(_ paths: Set<String>, _ bodies: [String: String]) -> String {
        paths.sorted().map { "\"\($0)\"() {\n\(bodies[$0] ?? "")},\n" }.joined()
    }

    /// The paths of all modules to which these calls lead.
    private static func reached(
        from start: [String], by calls: [String], in bodies: [String: String]
    ) -> Set<String> {
        var reached: Set<String> = []
        var paths = start
        while let path = paths.popLast() {
            guard let body = bodies[path], reached.insert(path).inserted else { continue }
            paths += calls.flatMap { self.paths(after: $0, in: body) }
        }
        return reached
    }

    private static func paths(after call: String, in body: String) -> [String] {
        body.split(separator: call, omittingEmptySubsequences: false).dropFirst().map { rest in
            String(rest.prefix { $0 != "\"" })
        }
    }

    private static func body(of text: String, at path: String) -> String {
        var lines: [String] = []
        var exported: [String] = []
        var statement = ""
        for line in text.split(separator: "\n", omittingEmptySubsequences: false) {
            if !statement.isEmpty || line.hasPrefix("import ") {
                statement += line
                guard line.hasSuffix(";") else { continue }
                lines.append(Self.constant(for: statement, at: path))
                statement = ""
            } else if line.hasPrefix("export ") {
                let declaration = line.dropFirst("export ".count)
                exported.append(Self.name(in: declaration))
                lines.append(Self.loading(declaration, at: path))
            } else {
                lines.append(Self.loading(line, at: path))
            }
        }
        lines.append("return {\(exported.joined(separator: ", "))};\n")
        return lines.joined(separator: "\n")
    }

    /// `import {a, b as c} from "./d.js";` becomes `const {a, b: c} = use("d.js");`.
    private static func constant(for statement: String, at path: String) -> String {
        let parts = statement.dropFirst("import ".count).split(separator: " from \"")
        guard parts.count == 2, let file = parts[1].split(separator: "\"").first else {
            brokenInvariant(
                "the page's module \(path) has an import of an unknown form: \(statement)")
        }
        let names =
            parts[0].hasPrefix("* as ")
            ? String(parts[0].dropFirst("* as ".count))
            : parts[0].split(separator: " as ").joined(separator: ": ")
        return "const \(names) = use(\"\(Self.resolve(file, at: path))\");"
    }

    /// The name that a declaration declares.
    private static func name(in declaration: Substring) -> String {
        let words = declaration.split { !($0.isLetter || $0.isNumber || $0 == "_" || $0 == "$") }
        let keywords: Set<Substring> = ["async", "function", "class", "const"]
        return words.first { !keywords.contains($0) }.map(String.init) ?? ""
    }

    /// `import("./d.js")` becomes `load("d.js")`.
    private static func loading(_ line: Substring, at path: String) -> String {
        let parts = line.split(separator: "import(\"", omittingEmptySubsequences: false)
        return parts.dropFirst().reduce(into: String(parts[0])) { text, part in
            let file = part.prefix { $0 != "\"" }
            text += "load(\"\(Self.resolve(file, at: path))\(part.dropFirst(file.count))"
        }
    }

    /// The path that a module means by one such as `../core/api.js`.
    private static func resolve(_ file: Substring, at path: String) -> String {
        var steps = path.splitBytes(separator: "/").dropLast()
        for step in file.splitBytes(separator: "/") where step != "." {
            if step == ".." { _ = steps.popLast() } else { steps.append(step) }
        }
        return steps.joined(separator: "/")
    }
}

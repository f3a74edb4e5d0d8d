import WebUI
import Testing

@Suite struct PageScriptTests {
    private static let modules = [
        "main.js": """
        import * as format from "./core/format.js";
        import {
            size as sizeOf, date,
        } from "./core/format.js";

        const views = {list: () => import("./views/list.js").then(it => it.List)};
        """,
        "core/format.js": """
        export const units = ["KB"];

        export async function size(bytes) {}
        export function* date() {}
        """,
        "views/list.js": """
        import {size} from "../core/format.js";
        export class List extends Object {}
        """,
    ]

    private static func script(start: String) -> PageScript {
        PageScript(self.modules, start: start, restName: "rest.js")
    }

    @Test func `a module becomes a function that returns what it exports`() {
        let script = Self.script(start: "main.js").first
        #expect(
            script.contains(
                """
                "core/format.js"() {
                const units = ["KB"];

                async function size(bytes) {}
                function* date() {}
                return {units, size, date};
                },
                """))
        #expect(script.hasSuffix("use(\"main.js\");\n}\n"))
    }

    @Test func `an import becomes a call of the function that the path leads to`() {
        let script = Self.script(start: "main.js").first
        #expect(script.contains("const format = use(\"core/format.js\");"))
        #expect(script.contains("const {    size: sizeOf, date,} = use(\"core/format.js\");"))
        #expect(script.contains("const {size} = use(\"core/format.js\");"))
        #expect(script.contains("list: () => load(\"views/list.js\").then(it => it.List)"))
        #expect(!script.contains("import"))
    }

    @Test func `what the start doesn't lead to at once is in another script`() {
        var modules = Self.modules
        modules["core/format.js", default: ""] +=
            "\nconst more = () => import(\"../views/rest.js\");"
        modules["views/rest.js"] = "export const rest = 1;"
        let script = PageScript(modules, start: "main.js", restName: "rest-of-main.js")
        #expect(!script.first.contains("\"views/rest.js\"() {"))
        #expect(script.first.contains("import(`./rest-of-main.js"))
        #expect(
            script.rest == """
                export const modules = (use, load) => ({
                "views/rest.js"() {
                const rest = 1;
                return {rest};
                },
                });

                """)
        #expect(Self.script(start: "main.js").rest == "")
    }

    @Test func `a script has only the modules that its start leads to`() {
        let script = Self.script(start: "views/list.js").first
        #expect(script.contains("\"core/format.js\"() {"))
        #expect(!script.contains("\"main.js\"() {"))
        #expect(script.hasSuffix("use(\"views/list.js\");\n}\n"))
    }
}

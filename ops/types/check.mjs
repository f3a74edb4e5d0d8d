// Type-checks the web app with Debian's TypeScript. `ops/lint javascript` runs it.
//
// usage: node ops/types/check.mjs
//
// It writes the API's types to .build/types/api.d.ts, where editors find them too, and checks the project in
// Sources/Web/app/tsconfig.json. Files that aren't in untyped.txt must also pass `noImplicitAny`.

import {mkdirSync, readFileSync, writeFileSync} from "node:fs";
import {createRequire} from "node:module";
import process from "node:process";
import {fileURLToPath} from "node:url";
import {declarationsOf} from "./api.mjs";

const require = createRequire(import.meta.url);
const ts = require("/usr/share/nodejs/typescript");
const yaml = require("/usr/share/nodejs/js-yaml");

const root = fileURLToPath(new URL("../../", import.meta.url));
const app = `${root}Sources/Web/app/`;
const generated = `${root}.build/types/api.d.ts`;

/**
 * Returns the errors as lines such as `core/dom.js:12: message`.
 *
 * @param edit `edit(path, text)` returns the text to check in place of a file of the app
 */
export function check(edit = (_, text) => text) {
    mkdirSync(`${root}.build/types`, {recursive: true});
    writeFileSync(generated, declarationsOf(yaml.load(readFileSync(`${root}ops/reference/openapi.yaml`, "utf8"))));
    const {config, error} = ts.readConfigFile(`${app}tsconfig.json`, ts.sys.readFile);
    const {fileNames, options, errors} = ts.parseJsonConfigFileContent(config, ts.sys, app);
    const host = ts.createCompilerHost(options);
    host.readFile = path => path.startsWith(app) ? edit(path.slice(app.length), ts.sys.readFile(path)) : ts.sys.readFile(path);
    const program = ts.createProgram(fileNames, options, host);
    // This leaves out the third-party libraries that vendor/ imports.
    const found = fileNames.map(name => program.getSourceFile(name)).flatMap(file =>
        [...program.getSyntacticDiagnostics(file), ...program.getSemanticDiagnostics(file), ...ownErrors(program, file)]);
    const implicit = implicitAnyErrors(fileNames, options, host);
    return [...new Set([error ?? [], errors, program.getOptionsDiagnostics(), found, implicit].flat().map(describe))];
}

/** The option holds for a whole program, so this makes a second one, and asks it only about the files that need types. */
function implicitAnyErrors(fileNames, options, host) {
    const untyped = new Set(readFileSync(`${root}ops/types/untyped.txt`, "utf8").split("\n").map(path => root + path));
    const typed = fileNames.filter(name => name.startsWith(app) && !untyped.has(name));
    if (typed.length === 0) return [];
    const globals = fileNames.filter(name => name.endsWith(".d.ts"));
    const program = ts.createProgram([...typed, ...globals], {...options, noImplicitAny: true}, host);
    return typed.flatMap(name => program.getSemanticDiagnostics(program.getSourceFile(name)));
}

/**
 * Finds what TypeScript allows: comments that turn it off, and values that a template or `+` would turn into
 * "undefined", "null" or "[object Object]".
 */
function ownErrors(program, file) {
    const checker = program.getTypeChecker();
    const {Any, StringLike, NumberLike, BigIntLike, BooleanLike, Never} = ts.TypeFlags;
    const isPrintable = type => type.isUnion() ? type.types.every(isPrintable)
        : type.isIntersection() ? type.types.some(isPrintable)
        : type.flags & (Any | StringLike | NumberLike | BigIntLike | BooleanLike | Never) || type.symbol?.name === "URL";
    const errors = [...file.text.matchAll(/@ts-(ignore|nocheck|expect-error)/g)]
        .map(match => ({file, start: match.index, messageText: `Fix the types instead of using ${match[0]}.`}));
    const visit = node => {
        const isSum = ts.isBinaryExpression(node) && ["+", "+="].includes(ts.tokenToString(node.operatorToken.kind));
        for (const part of ts.isTemplateSpan(node) ? [node.expression] : isSum ? [node.left, node.right] : []) {
            const type = checker.getTypeAtLocation(part);
            if (isPrintable(checker.getBaseConstraintOfType(type) ?? type)) continue;
            errors.push({file, start: part.getStart(file), messageText: `Type '${checker.typeToString(type)}' is used as text.`});
        }
        if (ts.isCallExpression(node) || ts.isNewExpression(node)) {
            for (const parameter of untypedReceivers(checker, node)) {
                errors.push({file: parameter.getSourceFile(), start: parameter.getStart(),
                    messageText: `Parameter '${parameter.name.getText()}' receives a document of the API, so it needs a type.`});
            }
        }
        ts.forEachChild(node, visit);
    };
    visit(file);
    return errors;
}

/** Returns the app's parameters without a type to which a call passes a document. Its type would be lost there. */
function untypedReceivers(checker, call) {
    const isDocument = type => type.isUnionOrIntersection() ? type.types.some(isDocument)
        : checker.isArrayType(type) ? isDocument(checker.getTypeArguments(type)[0])
        : type.symbol?.declarations?.[0]?.getSourceFile().fileName === generated;
    const declaration = checker.getResolvedSignature(call)?.declaration;
    if (!declaration?.getSourceFile().fileName.endsWith(".js")) return [];
    return declaration.parameters.filter((parameter, index) => call.arguments?.[index] && !ts.getJSDocType(parameter)
        && isDocument(checker.getTypeAtLocation(call.arguments[index]))
        && (!ts.isIdentifier(parameter.name) || checker.getTypeAtLocation(parameter).flags & ts.TypeFlags.Any));
}

function describe({file, start, messageText}) {
    const place = file ? `${file.fileName.replace(app, "")}:${file.getLineAndCharacterOfPosition(start).line + 1}: ` : "";
    return place + ts.flattenDiagnosticMessageText(messageText, "\n");
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
    const errors = check();
    console.log(errors.length > 0 ? errors.map(error => `Sources/Web/app/${error}`).join("\n") : "The web app has no type errors");
    process.exitCode = errors.length > 0 ? 1 : 0;
}

// Derives TypeScript declarations from the OpenAPI 3.0 description of the files API.

/**
 * Returns the namespace `API`. It has a type for each named schema, and `Routes`: a tree of the path segments below
 * /v1, with `*` for a parameter, whose leaves are `GET: {query, body, response}` and so on.
 */
export function declarationsOf(description) {
    const resolve = node => node?.$ref?.split("/").slice(1).reduce((parent, key) => parent[key], description) ?? node;
    const json = message => resolve(message)?.content?.["application/json"]?.schema;
    const routes = {};
    for (const [path, item] of Object.entries(description.paths)) {
        if (!path.startsWith("/v1/")) continue;
        const segments = path.split("/").slice(2).map(segment => segment.startsWith("{") ? "*" : segment);
        const route = segments.reduce((parent, segment) => parent[segment] ??= {}, routes);
        for (const method of ["get", "put", "post", "patch", "delete"].filter(method => item[method])) {
            const {parameters = [], requestBody, responses} = item[method];
            const query = [...item.parameters ?? [], ...parameters].map(resolve).filter(one => one.in === "query")
                .map(({name, schema}) => `${JSON.stringify(name)}?: ${typeOf(schema)} | null`);
            const results = Object.entries(responses).filter(([status]) => status.startsWith("2"))
                .map(([, response]) => json(response) ? typeOf(json(response)) : "null");
            route[method.toUpperCase()] = `{query: ${query.length > 0 ? `{${query.join("; ")}}` : "never"}; `
                + `body: ${json(requestBody) ? typeOf(json(requestBody)) : "never"}; `
                + `response: ${results.join(" | ") || "never"}}`;
        }
    }
    const schemas = Object.entries(description.components.schemas)
        .map(([name, schema]) => `type ${name} = ${typeOf(schema)};`);
    return ["declare namespace API {", ...schemas, `type Routes = ${printTree(routes)};`, "}"].join("\n");
}

function printTree(node) {
    if (typeof node === "string") return node;
    return `{\n${Object.entries(node).map(([key, child]) => `${JSON.stringify(key)}: ${printTree(child)};\n`).join("")}}`;
}

function typeOf(schema) {
    if (schema.$ref) return schema.$ref.split("/").at(-1);
    const parts = (schema.allOf ?? []).map(typeOf);
    const choices = schema.oneOf ?? schema.anyOf;
    if (choices) parts.push(`(${choices.map(typeOf).join(" | ")})`);
    if (schema.properties || parts.length === 0) parts.push(plainTypeOf(schema));
    // `required` may name properties that `allOf` brings in.
    const inherited = (schema.required ?? []).filter(name => !schema.properties?.[name]).map(name => JSON.stringify(name));
    const whole = parts.join(" & ");
    const type = inherited.length > 0 ? `Having<${whole}, ${inherited.join(" | ")}>` : whole;
    return schema.nullable ? `(${type} | null)` : type;
}

function plainTypeOf({type, enum: values, items, properties, required = [], additionalProperties: others}) {
    if (values) return `(${values.map(value => JSON.stringify(value)).join(" | ")})`;
    if (type === "string" || type === "boolean") return type;
    if (type === "integer" || type === "number") return "number";
    if (type === "array") return `Array<${typeOf(items)}>`;
    if (!properties && type !== "object") return "unknown";
    if (!properties) return `Record<string, ${typeof others === "object" ? typeOf(others) : "unknown"}>`;
    const fields = Object.entries(properties)
        .map(([name, schema]) => `${JSON.stringify(name)}${required.includes(name) ? "" : "?"}: ${typeOf(schema)}`);
    return `{${fields.join("; ")}}`;
}

// Copy, cut and paste of drive files between folders and tabs.

const ownType = "application/x-holdfast-files";

/** Writes files to the clipboard of a copy or cut event. Other applications get their names. */
export function writeFiles(event, files) {
    const described = files.map(({id, name, kind, parent_id, path}) => ({id, name, kind, parent_id, path}));
    event.clipboardData.setData(ownType, JSON.stringify({isCut: event.type === "cut", files: described}));
    event.clipboardData.setData("text/plain", files.map(({name}) => name).join("\n"));
    event.preventDefault();
}

/** @returns `{isCut, files}` of a paste event, or null */
export function readFiles(event) {
    const text = event.clipboardData.getData(ownType);
    if (text === "") return null;
    const pasted = JSON.parse(text);
    // Any site can write this type, and IDs become part of the paths of requests.
    const isID = id => /^[\w.-]+:\w+$/.test(id);
    return pasted.files.every(({id, parent_id: parent}) => isID(id) && (!parent || isID(parent))) ? pasted : null;
}

// Copy, cut and paste of drive files between folders and tabs.

const ownType = "application/x-holdfast-files";

/**
 * Copies and cuts the grid's selection, and pastes into a folder, until the signal aborts.
 *
 * @param {object} options
 * @param {import("../components/grid.js").Grid<Item>} options.grid
 * @param {import("./actions.js").FileActions} options.actions
 * @param {(data: DataTransfer, folder: Item) => void} options.upload receives the files of other applications
 * @param {() => Item | undefined} options.target returns the folder, if the user may change it
 * @param {AbortSignal} options.signal
 */
export function handleClipboard({grid, actions, upload, target, signal}) {
    const copy = event => {
        const files = grid.selection.itemsForKeys;
        if (event.target === grid.element && files.length > 0) writeFiles(event, files);
    };
    const paste = event => {
        const folder = target();
        if (event.target.closest("input, textarea, dialog") || !folder) return;
        const own = readFiles(event);
        if (own?.isCut) actions.move(own.files, folder);
        else if (own) actions.copy(own.files, folder);
        else if (event.clipboardData.files.length === 0) return;
        else upload(event.clipboardData, folder);
        event.preventDefault();
    };
    document.addEventListener("paste", paste, {signal});
    for (const name of ["copy", "cut"]) document.addEventListener(name, copy, {signal});
}

/**
 * Writes files to the clipboard of a copy or cut event. Other applications get their names.
 *
 * @param {Item[]} files
 */
function writeFiles(event, files) {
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

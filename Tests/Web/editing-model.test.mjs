// Editors type characters that are all different, while everything around them fails. SEEDS=5000 runs more histories.

import assert from "node:assert/strict";
import process from "node:process";
import test from "node:test";

import {Drive, DriveTab, charactersIn} from "./editing-drive.mjs";
import {Tab, World} from "./editing-world.mjs";

async function runHistory(seed) {
    // A long text's drafts refer to a snapshot.
    const world = new World("first\nsecond\nthird\n" + (seed % 11 === 1 ? `${"long ".repeat(99)}\n`.repeat(34) : ""), seed);
    const hasOutsideWrites = seed % 3 !== 0;
    if (seed % 4 === 0) world.scanMilliseconds = [300, 1_500, 6_000][world.below(3)];
    world.hasSpaceForStates = seed % 5 !== 2;
    world.lossRate = [0, 0.05, 0.3][world.below(3)];
    const tabs = [new Tab(world, "ada")];
    for (let count = 1 + world.below(4); count > 0; count -= 1) {
        tabs.push(world.below(4) === 0 ? new Tab(world, "ada", tabs[0].storage) : new Tab(world, `user${count}`));
    }
    const [typed, outside, deleted] = [[], [], new Set()];
    const edit = (text, list) => {
        const characters = [...text];
        const index = world.below(characters.length + 1);
        const from = characters.slice(0, index).join("").length;
        if (world.below(5) === 0 && index < characters.length) {
            deleted.add(characters[index]);
            return ["", from, from + characters[index].length];
        }
        list.push(String.fromCodePoint((world.below(2) ? 0x4e00 : 0x20000) + typed.length + outside.length));
        return [list.at(-1) + (world.below(4) === 0 ? "\n" : ""), from, from];
    };
    const once = text => {
        const characters = text.match(/\P{ASCII}/gu) ?? [];
        assert.equal(new Set(characters).size, characters.length, `doubled in ${text}`);
        assert.doesNotMatch(text, /[\ufffd\p{Cs}]/u);
    };
    for (let step = 0; step < 80; step += 1) {
        await world.run(world.below([20, 300, 2_500][world.below(3)]));
        once(world.text);
        const [tab, choice] = [tabs[world.below(tabs.length)], world.below(100)];
        if (!tab.session) continue;
        assert.equal(tab.shown, tab.session.text);
        assert.notEqual(tab.state, "ended");
        if (tab.state === "saved") assert.equal(tab.session.content.text, tab.shown);
        if (choice < 66) tab.type(...edit(tab.shown, typed));
        else if (choice < 72) tab.socket?.close();
        else if (choice < 80) tab.setOnline(!tab.isOnline || choice < 75);
        else if (choice < 85) tab.reload();
        else if (choice < 88) tab.session.save();
        else if (choice < 90) world.counts.etag += 1;
        else if (choice < 92) for (const socket of world.sockets) socket.close();
        else if (choice < 95) {
            const {session} = tab;
            session.setComposing(true);
            tab.type(...edit(tab.shown, typed));
            world.after(world.below(3_000), () => session === tab.session && session.setComposing(false));
        } else if (hasOutsideWrites) {
            const [insert, from, to] = edit(world.text, outside);
            world.writeOutside(world.text.slice(0, from) + insert + world.text.slice(to));
        }
    }
    world.lossRate = 0;
    for (const tab of tabs) tab.setOnline(true);
    await world.run(60_000);
    for (const tab of tabs) tab.session.refresh();
    await world.run(1_000);

    const copies = [...world.copies.values()];
    [world.text, ...copies].forEach(once);
    const lost = (characters, text) => characters.filter(character => !deleted.has(character) && !text.includes(character));
    assert.deepEqual(lost(typed, world.text + copies.join("")), []);
    assert.deepEqual(lost(outside, world.text), []);
    if (world.hasSpaceForStates) assert.equal(world.counts.wrongBases, 0);
    if (!hasOutsideWrites && world.hasSpaceForStates) {
        assert.deepEqual(copies, []);
        assert.deepEqual(typed.filter(character => deleted.has(character) && world.text.includes(character)), []);
    }
    for (const tab of tabs) assert.deepEqual([tab.state, tab.shown, tab.storage.size], ["saved", world.text, 0]);
}

/** Ada renames, moves and shares her files, while she, two other users and visitors type, go offline and reload. */
async function runSharingHistory(seed) {
    const drive = new Drive("", seed);
    const {actions, folders, files} = drive;
    const pick = list => list[drive.below(list.length)];
    drive.lossRate = pick([0, 0, 0.05]);
    if (seed % 2 === 0) drive.share(folders[0], "visitor");
    const tabs = [new DriveTab(drive.add(folders[0], "notes.txt"), "ada")];
    const edit = (text, file, tab) => {
        const old = drive.below(tab ? 4 : 2) === 0 && pick(charactersIn(text));
        if (!old) return [actions.type(file, tab), text.length, text.length];
        actions.delete(old, tab);
        return ["", text.indexOf(old), text.indexOf(old) + old.length];
    };
    const rearrange = task => [actions.settle(), task(), actions.settle()];
    for (let step = 0; step < 80; step += 1) {
        await drive.run(drive.below(pick([300, 2_500, 6_000])));
        const [tab, file, choice] = [pick(tabs), pick(files), drive.below(100)];
        if (choice < 42) {
            // What is typed offline is left in a draft, perhaps for a long time.
            if (choice < 8) tab.setOnline(false);
            if (tab.session && tab.state !== "ended") tab.type(...edit(tab.shown, tab.file, tab));
        } else if (choice < 48) tab.setOnline(true);
        else if (choice < 54) {
            if (tab.session) tab.reload();
        } else if (choice < 66) {
            if (tabs.length < 6) tabs.push(new DriveTab(file, pick(file.readers)));
        } else if (choice < 80) {
            const [insert, from, to] = edit(file.text, file, null);
            file.writeOutside(file.text.slice(0, from) + insert + file.text.slice(to));
        } else if (choice < 86) {
            const {folder, name} = file;
            file.move(folder, `${step}.txt`);
            if (files.length < 3) drive.add(folder, name);
        } else if (choice < 92) rearrange(() => file.move(pick(folders), `${step}.txt`));
        else if (choice < 97) rearrange(() => drive.share(pick([file.folder, ...folders]), pick(["ben", "cleo", "visitor"])));
        else rearrange(() => file.grants.add(pick(["ben", "cleo"])));
        assert.deepEqual(actions.violations, []);
    }
    for (const tab of tabs) tab.setOnline(true);
    await drive.run(60_000);
    assert.deepEqual(actions.violations, []);
}

async function runSeeds(run) {
    for (let seed = Number(process.env.SEED ?? 1), left = Number(process.env.SEEDS ?? 50); left > 0; seed += 1, left -= 1) {
        await run(seed).catch(cause => { throw new Error(`SEED=${seed} fails`, {cause}); });
    }
}

test("each typed character ends up once in the file, or else in a conflict copy", () => runSeeds(runHistory));

test("text stays with its own file, and with those who could read it there", () => runSeeds(runSharingHistory));

test("ten typists cause one save in two seconds, one kept version, and no reads", async () => {
    const world = new World("");
    const tabs = Array.from({length: 10}, (_, index) => new Tab(world, `user${index}`));
    await world.run(2_000);
    const {reads} = world.counts;
    for (let step = 0; step < 300; step += 1) {
        tabs[step % 10].type("x");
        await world.run(100);
    }
    assert.ok(world.counts.saves >= 10 && world.counts.saves <= 15, `${world.counts.saves} saves in 30 seconds`);
    assert.deepEqual([world.counts.keeps, world.counts.reads], [1, reads]);
    await world.run(5_000);
    assert.equal(world.text, "x".repeat(300));
});

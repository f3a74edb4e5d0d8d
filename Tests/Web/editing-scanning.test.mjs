// Editing while every save is unreadable until the virus scanner has seen it.

import assert from "node:assert/strict";
import test from "node:test";

import {Tab, World} from "./editing-world.mjs";

async function open(scanMilliseconds, count = 2) {
    const world = Object.assign(new World(""), {scanMilliseconds});
    const tabs = Array.from({length: count}, (_, index) => new Tab(world, `user${index}`));
    await world.run(2_000);
    return {world, tabs};
}

test("typists see no problem, a newcomer gets in, and a save comes every four seconds", async () => {
    const {world, tabs} = await open(1_500, 10);
    for (let step = 0; step < 400; step += 1) {
        tabs[step % 10].type("x");
        if (step === 45) tabs.push(new Tab(world, "late"));
        if (step === 130) tabs[3].socket.close();
        await world.run(100);
        for (const tab of tabs) if (tab.session) assert.match(tab.state, /^sav/);
    }
    assert.ok(world.counts.saves <= 10, `${world.counts.saves} saves in 40 seconds`);
    await world.run(10_000);
    assert.deepEqual([world.text, world.copies.size], ["x".repeat(400), 0]);
    for (const tab of tabs) assert.deepEqual([tab.state, tab.shown], ["saved", world.text]);
});

test("while the scanner is down, a peer says so, and can still save", async () => {
    const {world, tabs: [ada, ben]} = await open(1e9);
    ada.type("a");
    await world.run(30_000);
    assert.deepEqual([ada.state, ben.state], ["saved", "unscanned"]);
    ada.session.close();
    ben.type("b");
    await world.run(8_000);
    assert.deepEqual([world.text, ben.state, world.copies.size], ["ab", "saved", 0]);
});

test("a finding ends the session with its reason, and a release resumes it", async () => {
    const {world, tabs: [ada]} = await open(500, 1);
    ada.type("a");
    world.isInfected = true;
    const saving = ada.session.save();
    await world.run(250);
    await saving;
    assert.deepEqual(ada.session.status, {state: "ended", message: "Malware", hasUnsaved: true, isKept: true});
    world.isInfected = false;
    await world.run(20_000);
    assert.deepEqual([world.text, ada.state], ["a", "saved"]);
});

// Answers that were asked for before the script that needs them was there.

/** By path. The scripts of the page share nothing else. */
const answers = globalThis.earlyAnswers ??= new Map();

/** @returns `{answer, document}`, which is read now: the page then shows it at its first look */
export function askEarly(path) {
    const asked = fetch(path, {credentials: "include"})
        .then(async answer => ({answer, document: await answer.json()}));
    answers.set(path, asked);
    return asked;
}

/** Each answer counts once. Undefined if nobody has asked for it. */
export function takeEarlyAnswer(path) {
    const answer = answers.get(path);
    answers.delete(path);
    return answer;
}

export function hasEarlyAnswer(path) {
    return answers.has(path);
}

export function forgetEarlyAnswers() {
    answers.clear();
}

// Lets a few transfers run at once, in the order in which they ask.

export class Turns {
    #free;
    #waiting = [];

    constructor(count) {
        this.#free = count;
    }

    /** Runs something when it is its turn, unless the signal has ended it by then. */
    async run(work, signal) {
        if (this.#free > 0) this.#free -= 1;
        else await new Promise(resolve => this.#waiting.push(resolve));
        try {
            signal.throwIfAborted();
            return await work();
        } finally {
            const next = this.#waiting.shift();
            if (next) next();
            else this.#free += 1;
        }
    }
}

// Limits the number of concurrent transfers, in FIFO order.

export class Semaphore {
    #free;
    #waiting = [];

    constructor(count) {
        this.#free = count;
    }

    /** Runs `work` when a permit is free, unless `signal` has aborted by then. */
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

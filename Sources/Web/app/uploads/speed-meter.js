// Measures the upload speed over a sliding window.

const windowMilliseconds = 8_000;
const minWindowMilliseconds = 1_500;

/** Cost is bytes plus a share for each file: see `costOfFileBytes` in queue.js. */
export class SpeedMeter {
    #samples = [];

    add(bytes, cost) {
        const now = performance.now();
        const last = this.#samples.at(-1);
        if (last && now - last.time < 200) {
            last.bytes += bytes;
            last.cost += cost;
        } else {
            this.#samples.push({time: now, bytes, cost});
        }
        while (this.#samples[0].time < now - windowMilliseconds) this.#samples.shift();
    }

    get bytesPerSecond() {
        return this.#perSecond("bytes");
    }

    secondsFor(cost) {
        const speed = this.#perSecond("cost");
        return speed > 0 ? cost / speed : null;
    }

    #perSecond(what) {
        const first = this.#samples[0];
        const time = first ? performance.now() - first.time : 0;
        if (time < minWindowMilliseconds) return 0;
        return this.#samples.reduce((sum, sample) => sum + sample[what], 0) / time * 1000;
    }
}

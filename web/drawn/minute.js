// The last minute on one time axis: who made blocks, how much was decided, how long it took.

import { SLOTS } from '../known/slots.js';
import { duration } from '../words.js';
import { Canvas } from './canvas.js';

const LEFT = 54;
const RIGHT = 50;
const TOP = 4;
const FOOT = 18;
const LABEL_WIDTH = 50;

export class Minute {
  constructor(element, onResize) {
    this.canvas = new Canvas(element);
    this.onResize = onResize;
    new ResizeObserver(() => this.resize()).observe(element);
  }

  resize() {
    const { clientWidth, clientHeight } = this.canvas.element;
    this.canvas.fit(clientWidth, clientHeight);
    this.onResize();
  }

  /** The slots of the second under a point. */
  secondAt(px, { slots }) {
    const width = this.canvas.width - LEFT - RIGHT;
    const number = Math.floor(slots.end + 1 - ((LEFT + width - px) * SLOTS) / width);
    return slots.second(number - (number % 4));
  }

  draw(network) {
    const { canvas } = this;
    if (!canvas.width) return;
    const { slots, names } = network;
    const right = canvas.width - RIGHT;
    const unit = (right - LEFT) / SLOTS;
    const x = (number) => right - (slots.end - number + 1) * unit;
    const lane = Math.min(15, 60 / names.length);
    const lanesEnd = TOP + lane * names.length;
    const bottom = canvas.height - FOOT;
    const middle = lanesEnd + 14 + (bottom - lanesEnd - 2) * 0.42;
    const scale = { x, unit, right };
    canvas.clear();
    this.#withoutQuorum(slots.all, scale, bottom, lanesEnd + 20);
    for (const author of names.keys()) this.#lane(network, author, TOP + author * lane, lane, scale);
    const seconds = secondsOf(slots);
    this.#decisions(seconds, { ...scale, top: lanesEnd + 14, end: middle });
    this.#waits(seconds, { ...scale, top: middle + 12, end: bottom });
    this.#unknown(Math.min(right, x(slots.all[0]?.number ?? SLOTS)), (lanesEnd + middle) / 2);
    canvas.text('60 s ago', LEFT, canvas.height - 6, { colour: 'faint' });
    canvas.text('now', right, canvas.height - 6, { colour: 'faint', align: 'right' });
  }

  /** A node keeps only its newest events for a page that opens. The time before them must not look like a standstill. */
  #unknown(end, y) {
    if (end < LEFT + 1) return;
    this.canvas.box(LEFT, TOP, end - LEFT, this.canvas.height - FOOT - TOP, 'line');
    if (end > LEFT + LABEL_WIDTH) this.canvas.text('no data', (LEFT + end) / 2, y, { size: 11.5, align: 'center' });
  }

  #withoutQuorum(all, { x, unit, right }, bottom, y) {
    const stopped = all.filter(({ hasQuorum }) => !hasQuorum);
    if (stopped.length === 0) return;
    for (const { number } of stopped) this.canvas.box(x(number), TOP, unit + 0.5, bottom - TOP, 'alarm-paper');
    const middle = (x(stopped[0].number) + x(stopped.at(-1).number)) / 2;
    const style = { colour: 'alarm', size: 11.5, align: 'center' };
    this.canvas.text('no quorum', Math.min(right - 28, Math.max(LEFT + 28, middle)), y, style);
  }

  #lane({ slots, names, up }, author, top, height, { x, unit, right }) {
    const { canvas } = this;
    const middle = top + height / 2;
    if (height >= 11) canvas.text(names[author], 0, middle, { colour: up[author] ? 'soft' : 'alarm', size: 11.5 });
    canvas.box(LEFT, middle - 0.5, right - LEFT, 1, 'line');
    for (const { number, made } of slots.all) {
      if (made[author] > 0) canvas.box(x(number), top + 2.5, unit + 0.3, height - 5, 'soft');
    }
    if (!up[author]) canvas.text('offline', right + 6, middle, { colour: 'alarm', size: 11.5 });
  }

  #decisions(seconds, { x, unit, right, top, end }) {
    const { canvas } = this;
    canvas.text('decided', 0, (top + end) / 2 - 6, { size: 11.5 });
    canvas.text('a second', 0, (top + end) / 2 + 7, { size: 11.5 });
    canvas.box(LEFT, end, right - LEFT, 1, 'line');
    const most = Math.max(10, ...seconds.map(({ decisions }) => decisions));
    for (const { number, decisions } of seconds) {
      const height = ((end - top) * decisions) / most;
      if (decisions > 0) canvas.box(Math.max(LEFT, x(number) + 0.5), end - height, 4 * unit - 1.5, height, 'approve');
    }
    const last = seconds.at(-1)?.decisions ?? 0;
    canvas.text(String(last), right + 6, Math.min(end - 5, end - ((end - top) * last) / most + 4), { colour: 'ink' });
  }

  #waits(seconds, { x, unit, right, top, end }) {
    const { canvas } = this;
    canvas.text('until final', 0, (top + end) / 2, { size: 11.5 });
    canvas.box(LEFT, end, right - LEFT, 1, 'line');
    const known = seconds.filter(({ wait }) => wait !== null);
    if (known.length === 0) return;
    const sorted = known.map(({ wait }) => wait).sort((a, b) => a - b);
    // The scale ignores the slowest seconds. Otherwise one of them would make all others look flat.
    const most = Math.max(100, 1.5 * sorted[Math.floor(0.9 * (sorted.length - 1))]);
    const y = (wait) => end - (end - top) * Math.min(1, wait / most);
    let line = [];
    for (const { number, wait } of [...seconds, { wait: null }]) {
      if (wait !== null) {
        const px = Math.max(LEFT, x(number) + 2 * unit);
        line.push([px - 0.5, y(wait)], [px + 0.5, y(wait)]);
      } else if (line.length > 0) {
        canvas.path('ink', 1.8, line);
        line = [];
      }
    }
    const { wait } = known.at(-1);
    canvas.text(duration(wait), right + 6, Math.min(end - 4, Math.max(top + 4, y(wait))), { colour: 'ink' });
  }
}

/** Adds up the slots of each second, because single slots would flicker. */
function secondsOf(slots) {
  const seconds = [];
  for (let first = slots.all[0]?.number ?? 0; first + 4 <= slots.end + 1; first += 4 - (first % 4)) {
    const inside = slots.second(first - (first % 4));
    const waits = inside.flatMap((slot) => slot.waits).sort((a, b) => a - b);
    const decisions = inside.reduce((sum, slot) => sum + slot.decisions, 0);
    seconds.push({ number: first - (first % 4), decisions, wait: waits[waits.length >> 1] ?? null });
  }
  return seconds;
}

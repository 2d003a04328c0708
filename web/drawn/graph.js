// The blocks around one decision: a column for each round, a lane for each validator.

import { has } from '../known/network.js';
import { moment } from '../known/story.js';
import { Canvas } from './canvas.js';

/** Room for the numbers of the rounds. */
const HEAD = 22;
/** With more validators, the links would cover everything, so they are not drawn. */
const MAX_LINKED = 12;
const HIT_DISTANCE = 22;
const VOTE_COLOURS = { A: 'approve', R: 'reject', '-': 'expired' };
/** The signs of the verdicts, as lines that start at the middle of a dot. */
const SIGNS = {
  A: [
    [
      [-4, 0.4],
      [-1.2, 3.2],
      [4.2, -3.2],
    ],
  ],
  R: [
    [
      [-3.2, -3.2],
      [3.2, 3.2],
    ],
    [
      [3.2, -3.2],
      [-3.2, 3.2],
    ],
  ],
  '-': [
    [
      [-3.6, 0],
      [3.6, 0],
    ],
  ],
};

export class Graph {
  constructor(element, onResize) {
    this.canvas = new Canvas(element);
    this.onResize = onResize;
    this.hits = [];
    this.lanes = 0;
    new ResizeObserver(() => this.resize(this.lanes)).observe(element.parentElement);
  }

  resize(lanes) {
    this.lanes = lanes;
    const { element } = this.canvas;
    this.lane = Number.parseFloat(getComputedStyle(document.documentElement).getPropertyValue('--lane'));
    const height = HEAD + this.lane * lanes;
    element.style.height = `${height}px`;
    this.canvas.fit(element.clientWidth, height);
    this.drawn = undefined;
    this.onResize();
  }

  /** Draws only if something has changed: most frames of a slow motion are the same. */
  draw(story, shownMs) {
    const at = moment(story, shownMs);
    if (this.canvas.width === 0) return at;
    // A block grows in four steps.
    const grown = story.blocks.reduce((sum, { ms }) => sum + Math.max(0, Math.min(5, 1 + Math.ceil(at.ms - ms))), 0);
    const isMoving = (at.phase === 3 && at.part < 0.34) || (at.phase === 4 && at.part < 0.64);
    const key = `${story.proposal.number} ${grown} ${at.phase} ${isMoving ? Math.round(at.part * 60) : ''} ${at.part > 0.62}`;
    if (key === this.drawn) return at;
    this.drawn = key;
    this.#paint(story, at);
    return at;
  }

  /** The block under a point, if there is one. */
  hit(px, py) {
    const near = this.hits.map(({ x, y, block }) => ({ block, distance: Math.hypot(x - px, y - py) }));
    near.sort((a, b) => a.distance - b.distance);
    return near[0]?.distance < HIT_DISTANCE ? near[0].block : null;
  }

  #paint(story, { ms, phase, part }) {
    const { canvas, lane, lanes } = this;
    const step = canvas.width / (story.last - story.first + 1);
    const x = (round) => step * (round - story.first + 0.5);
    const y = (author) => HEAD + lane * (author + 0.5);
    const here = story.blocks.filter((block) => block.ms <= ms);
    const votes = story.proposal.votes.filter((vote) => vote && phase >= 1 && vote.ms <= ms);
    const scene = { story, ms, phase, part, step, x, y, here, votes };
    canvas.clear();
    for (let author = 0; author < lanes; author++) canvas.line(0, y(author), canvas.width, y(author), 'line');
    this.#rounds(scene);
    if (lanes <= MAX_LINKED) this.#links(scene);
    const { round, author } = story.proposal;
    canvas.context.globalAlpha = 0.85;
    for (const { carrier, voter, verdict } of votes) {
      canvas.line(x(carrier), y(voter), x(round), y(author), VOTE_COLOURS[verdict], 2);
    }
    canvas.context.globalAlpha = 1;
    this.hits = here.map((block) => ({ x: x(block.round), y: y(block.author), block }));
    for (const block of here) this.#block(scene, block);
    this.#missing(scene);
    if (phase === 4) this.#horizon(scene);
  }

  #rounds({ story, step, x }) {
    const every = step < 34 ? 3 : step < 52 ? 2 : 1;
    for (let round = story.first; round <= story.last; round += every) {
      const isFirst = round === story.first;
      const text = isFirst ? `round ${round}` : String(round);
      this.canvas.text(text, isFirst ? Math.max(32, x(round)) : x(round), 9, { colour: 'faint', align: 'center' });
    }
  }

  #links({ story, x, y, here }) {
    for (const { round, author, parents } of here) {
      if (round === story.first) continue;
      for (let parent = 0; parent < this.lanes; parent++) {
        if (has(parents, parent)) this.canvas.line(x(round), y(author), x(round - 1), y(parent), 'line');
      }
    }
  }

  #block(scene, block) {
    const { story, ms, phase, part, step, x, y, votes } = scene;
    const { canvas, lane, lanes } = this;
    const [px, py] = [x(block.round), y(block.author)];
    const fit = Math.min(1, lane / 30);
    const grown = Math.min(1, (1 + Math.ceil(ms - block.ms)) / 5);
    const radius = (lanes > MAX_LINKED ? 3.5 : 5) * grown;
    const vote = votes.find(({ carrier, voter }) => carrier === block.round && voter === block.author);
    const isSubject = block.round === story.proposal.round && block.author === story.proposal.author;
    const isOrdered = phase >= 3 && story.leader !== null && block.round <= story.leader.round;
    if (isSubject) this.#subject(px, py, Math.max(8, 13 * fit));
    else if (vote) {
      const size = lane < 20 ? 0.42 * lane : 10.5 * Math.max(0.75, Math.min(1, step / 46) * fit);
      this.#vote(px, py, size, vote.verdict);
    } else if (isOrdered) canvas.disc(px, py, radius, 'soft');
    else {
      canvas.disc(px, py, radius, 'card');
      canvas.ring(px, py, 0.9 * radius, 'faint', 1.5);
    }
    const isLeader = phase >= 3 && block.round === story.leader?.round && block.author === story.leader.author;
    if (isLeader)
      this.#leader(px, py, vote || isSubject ? 17 : 11, phase === 3 ? 0.7 + 0.3 * Math.min(1, part * 3) : 1);
  }

  /** Draws the block with the proposal: a sheet of paper with three lines. */
  #subject(x, y, size) {
    const { canvas } = this;
    const unit = size / 13;
    canvas.disc(x, y, size + 5, 'card');
    canvas.context.fillStyle = canvas.colours.ink;
    canvas.context.beginPath();
    canvas.context.roundRect(x - size, y - size, 2 * size, 2 * size, 6);
    canvas.context.fill();
    for (const [i, width] of [12, 12, 7].entries()) {
      canvas.box(x - 6 * unit, y + (4.5 * i - 5.5) * unit, width * unit, 1.8 * unit, 'card');
    }
  }

  #vote(x, y, radius, verdict) {
    const { canvas, lane } = this;
    canvas.disc(x, y, radius + Math.min(2, lane / 14), 'card');
    canvas.disc(x, y, radius, VOTE_COLOURS[verdict]);
    if (radius <= 7) return;
    for (const points of SIGNS[verdict]) {
      canvas.path(
        'on',
        2,
        points.map(([dx, dy]) => [x + dx, y + dy]),
      );
    }
  }

  #leader(x, y, radius, growth) {
    const { canvas, lane } = this;
    canvas.ring(x, y, radius * growth, 'ink', 2);
    const style = { colour: 'ink', weight: 600 };
    if (lane < 40) return canvas.text('leader', x + 21, y, style);
    const below = y + 30 < canvas.height ? 1 : -1;
    canvas.text('leader', Math.min(canvas.width - 20, x), y + (radius + 8.5) * below, { ...style, align: 'center' });
  }

  /** Draws a cross where a validator made no block in time. */
  #missing({ story, x, y, here }) {
    const newest = here.reduce((max, { round }) => Math.max(max, round), 0);
    const there = new Set(here.map(({ round, author }) => `${round}/${author}`));
    // There are no blocks of round 0.
    for (let round = Math.max(1, story.first); round < newest - 1; round++) {
      for (let author = 0; author < this.lanes; author++) {
        if (there.has(`${round}/${author}`)) continue;
        const [px, py] = [x(round), y(author)];
        this.canvas.line(px - 3, py - 3, px + 3, py + 3, 'faint', 1.5);
        this.canvas.line(px - 3, py + 3, px + 3, py - 3, 'faint', 1.5);
      }
    }
  }

  /** Draws the line that shows what is final. */
  #horizon({ story, part, step, x }) {
    const { canvas } = this;
    const to = story.leader === null ? canvas.width : x(story.leader.round) + step / 2;
    const edge = to * Math.min(1, part * 1.6);
    canvas.box(0, HEAD - 3, edge, canvas.height, 'approve', 0.07);
    canvas.line(edge, HEAD - 3, edge, canvas.height, 'approve', 2);
    if (part <= 0.62) return;
    // Narrow columns have no room beside the leader, so the word goes to the other half.
    const isLeaderLow = story.leader !== null && story.leader.author >= this.lanes / 2;
    const y = step < 60 && !isLeaderLow ? canvas.height - 7 : HEAD + 5;
    canvas.text('final', edge - 6, y, { colour: 'approve', size: 12, weight: 600, align: 'right' });
  }
}

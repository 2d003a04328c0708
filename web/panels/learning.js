// The models that the members train together. All figures come from the chain and from the labels of this node.
import { byId, html, put } from '../markup.js';
import { listed, percent } from '../words.js';

/** Number of learned states in the drawing, at equal distances. */
const COLUMNS = 40;
const MAX_ROWS = 3;
const MAX_LANES = 8;
/** The drawing begins here; left of it are the names. */
const LEFT = 52;
const WIDTH = 280;
const CURVE_HEIGHT = 54;
const LANE = 12;
const ROLES = { head: 'in training', 'in force': 'in use', earlier: 'replaced' };

export function drawLearning({ learned, names, self, hello }) {
  if (hello.reader !== undefined) {
    const text = 'Shared models learn from the records of all clients.';
    return put(byId('learn'), quiet('This client may not see shared models.', text));
  }
  const name = learned.at(-1)?.model;
  const states = learned.filter(({ model }) => model === name);
  const last = states.at(-1);
  put(byId('learn-note'), html`${last?.round > 0 && `round ${last.round}`}`);
  put(byId('learn'), contentOf(states, names, self));
}

function contentOf(states, names, self) {
  const last = states.at(-1);
  if (last === undefined)
    return quiet('This network trains no model together.', 'Each member votes with its own models and rules.');
  if (last.round === 0) {
    const text = `Members train “${last.model}” on their own labels, and exchange gradients. The first round begins when enough members have labels.`;
    return quiet('Nothing has been learned yet.', text);
  }
  const say =
    last.heldOut === null
      ? html`The model “${last.model}” was last trained by <b>${listed(last.contributors)}</b>.`
      : html`The model “${last.model}” is right on <b>${percent(last.heldOut)}</b> of the labels that ${self} keeps for testing.`;
  const every = Math.max(1, states.length / COLUMNS);
  const shown = Array.from(
    { length: Math.min(COLUMNS, states.length) },
    (_, i) => states[Math.floor((i + 1) * every) - 1],
  );
  return html`<p class="say">${say}</p>${drawing(shown, names)}<table>${rowsOf(states)}</table>`;
}

const quiet = (title, text) => html`<div class="quiet"><b>${title}</b><p>${text}</p></div>`;

/** Draws a column for each state: how often the state is right, and a square for each member whose gradient it contains. */
function drawing(states, names) {
  const step = (WIDTH - LEFT) / COLUMNS;
  const x = (column) => LEFT + (COLUMNS - states.length + column) * step;
  const judged = states.flatMap(({ heldOut }, column) => (heldOut === null ? [] : [{ heldOut, column }]));
  const least = Math.min(0.5, ...judged.map(({ heldOut }) => heldOut));
  const y = (share) => 6 + (CURVE_HEIGHT - 12) * (1 - (share - least) / (1 - least));
  const points = judged.map(({ heldOut, column }) => `${(x(column) + step / 2).toFixed(1)} ${y(heldOut).toFixed(1)}`);
  const top = judged.length > 1 ? CURVE_HEIGHT : 0;
  const curve = html`<text x="0" y="${y(1) + 4}">100 %</text><text x="0" y="${y(least) + 4}">${percent(least)}</text>
    <path class="axis" d="M${LEFT} ${y(1)}H${WIDTH}M${LEFT} ${y(least)}H${WIDTH}"/><path class="line" d="M${points.join('L')}"/>`;
  const lanes = names.length > MAX_LANES ? [] : names;
  const rows = lanes.map((name, i) => {
    const cells = states.map(({ contributors }, column) => {
      const kind = contributors.includes(name) ? 'on' : 'off';
      return html`<rect x="${x(column).toFixed(1)}" y="${top + LANE * i + 2}" width="${(step - 1).toFixed(1)}" height="${LANE - 4}" class="${kind}"/>`;
    });
    return html`<text x="0" y="${top + LANE * i + 10}">${name}</text>${cells}`;
  });
  const label = `${states.length} states, newest last: how often each is right, and which members trained it`;
  return html`<svg viewBox="0 0 ${WIDTH} ${top + LANE * lanes.length + 2}" role="img" aria-label="${label}">${top > 0 && curve}${rows}</svg>`;
}

function rowsOf(states) {
  const told = states.filter(({ role }) => role !== null).reverse();
  return told
    .slice(0, MAX_ROWS)
    .map(
      ({ round, hash, role }) =>
        html`<tr><td>${round === 0 ? 'First weights' : `After round ${round}`}</td><td><code title="The hash of the weights">${hash.slice(0, 8)}</code></td><td>${ROLES[role]}</td></tr>`,
    );
}

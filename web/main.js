// The page of a node: messages come in, and every panel draws what has changed.

import { jsonOf, NO_ANSWER } from './api.js';
import { Connection, claimAddress } from './connection.js';
import { Minute } from './drawn/minute.js';
import { loadEarlier } from './known/earlier.js';
import { Network } from './known/network.js';
import { overviewOf, SILENT_MS } from './known/status.js';
import { byId, html, put, storage } from './markup.js';
import { visible } from './pages/parts.js';
import { countCases } from './pages/queue.js';
import { searchAddress, showRoute } from './pages/routes.js';
import { useToken } from './pages/token-form.js';
import { Decisions } from './panels/decisions.js';
import { Endings } from './panels/endings.js';
import { drawHeadline } from './panels/headline.js';
import { drawLearning } from './panels/learning.js';
import { Lens } from './panels/lens.js';
import { drawModels } from './panels/models.js';
import { Proofs } from './panels/proof.js';
import { Sheet } from './panels/sheet.js';

/** Lanes of larger committees are thinner. */
const LANES_HEIGHT = 230;
const LEAST_LANE = 14;
const MOST_LANE = 110;
const MANY = 6;
/** Least time between two drawings of the panels, because nobody reads faster. */
const DRAW_MS = 480;
/** Panels that change slowly are drawn only every second time. */
const SLOW = 2;
/** With a shorter pause between them, messages belong together and are drawn at once. */
const PAUSE_MS = 60;

const still = matchMedia('(prefers-reduced-motion: reduce)');
const dark = matchMedia('(prefers-color-scheme: dark)');

let network = null;
let heardMs = 0;
let drawn = 0;
let due;
let drawnMs = 0;
let counting;
/** The reason why the node has refused the page. */
let refusal;
/** Says how the session before has ended, if that has loaded this page. */
let ended = history.state?.ended;
if (ended !== undefined) history.replaceState(null, '');
claimAddress();

const proofs = new Proofs();
const redraw = () => {
  if (byId('live').hidden) return;
  lens.look();
  decisions.draw(network);
};
const endings = new Endings(proofs, redraw);
const sheet = new Sheet(proofs, endings);
const decisions = new Decisions(endings);
const lens = new Lens(
  () => still.matches,
  (proposal) => proofs.show(network, proposal),
  endings,
);
const minute = new Minute(byId('minute'), () => network !== null && minute.draw(network));

function begin(hello) {
  const isFirst = network === null;
  network = new Network(hello);
  const { size, self } = network;
  const { style } = document.documentElement;
  // Four lanes have the height that the style sheet gives them.
  const lane = Math.min(MOST_LANE, Math.max(LEAST_LANE, Math.floor(LANES_HEIGHT / size)));
  if (size === 4) style.removeProperty('--lane');
  else style.setProperty('--lane', `${lane}px`);
  byId('graph').classList.toggle('many', size > MANY);
  byId('door').hidden = true;
  document.body.classList.add('open');
  put(byId('where'), html`${hello.chainName}, seen from ${self}${hello.reader && `: ${scopeText(hello.reader)}`}`);
  proofs.reset();
  decisions.reset();
  lens.reset(network);
  minute.resize();
  if (isFirst) navigate();
  put(byId('ended'), html`${ended}`);
  counting?.abort();
  counting = new AbortController();
  void countCases(network, () => !document.hidden && !byId('live').hidden, counting.signal);
  if (hello.reader !== undefined) return void loadEarlier(network, drawSoon);
  // Learning is slow, so the messages of the last minute do not contain its history.
  const asked = network;
  fetch('v1/learned').then(
    async (response) => response.ok && asked.learn(await jsonOf(response)),
    () => {},
  );
}

function showReader({ hasSession, client }) {
  byId('sign-out').hidden = !hasSession;
  put(byId('reader'), html`${hasSession && (client === '' ? 'Signed in with all roles' : `Signed in as ${client}`)}`);
}

/** Says why the node refuses the page. */
function refusalText({ status, message, hasSession }) {
  if (status !== 401)
    return (
      { 0: NO_ANSWER, 503: 'The node is starting.' }[status] ?? (message || `The node refuses this page (${status}).`)
    );
  return `${ended ?? (hasSession ? 'Your token has ended.' : '')} This node asks for a token. Its operator makes one with: pq clients add NAME --role read --home HOME`;
}

/** Names the records that a client with a scope sees. */
function scopeText({ client, scope, kinds }) {
  const whose = { own: ` of ${client}`, member: ' of this member', all: '' }[scope];
  return `only ${kinds === undefined ? '' : `${kinds.join(', ')} `}records${whose}`;
}

function navigate() {
  if (network === null) return;
  byId('try').hidden = !network.isDevelopment;
  const title = showRoute({ proofs, networkNow: () => overviewOf(network) });
  document.title = `${title === undefined ? '' : `${title} · `}${network.self} · photon-quasar`;
  sheet.close();
  if (title === undefined) drawSoon();
}
addEventListener('hashchange', () => {
  claimAddress();
  ended = undefined;
  put(byId('ended'), html``);
  navigate();
});
byId('search').addEventListener('submit', (event) => {
  event.preventDefault();
  if (event.target[0].value !== '') location.hash = searchAddress(event.target[0].value);
  event.target.reset();
});

/** After a new start, the messages of a whole minute come at once. They are drawn together, after a short pause. */
function drawSoon() {
  clearTimeout(due);
  if (!document.hidden && !byId('live').hidden)
    due = setTimeout(draw, Math.max(PAUSE_MS, drawnMs + DRAW_MS - performance.now()));
}

function draw() {
  drawnMs = performance.now();
  drawHeadline(network, performance.now() - heardMs);
  const lanes = network.names.map((name, i) => html`<li class="${!network.up[i] && 'off'}">${name}</li>`);
  put(byId('lanes'), html`${lanes}`);
  put(byId('minute-note'), html`${network.round > 0 && `round ${network.round}`}`);
  lens.look();
  if (!byId('nothing').hidden) void proofs.showNewest(network);
  decisions.draw(network);
  if (drawn++ % SLOW !== 0) return;
  minute.draw(network);
  drawModels(network);
  drawLearning(network);
}

const connection = new Connection({
  onSession: showReader,
  onHello: begin,
  onMessage: (message) => {
    heardMs = performance.now();
    network.apply(message);
    put(byId('no-quorum'), html`${byId('live').hidden && !network.hasQuorum && visible(overviewOf(network).status)}`);
    drawSoon();
  },
  onRefused: (session) => {
    byId('sign-in').hidden = session.status !== 401 && session.status !== 403;
    // The question is repeated, and its answer must not replace that of a sign-in.
    if (refusal !== refusalText(session)) put(byId('door-text'), html`${refusalText(session)}`);
    refusal = refusalText(session);
  },
});

// A node that is gone sends nothing, so a timer notices its silence.
setInterval(() => {
  if (network !== null && !document.hidden && performance.now() - heardMs > SILENT_MS)
    drawHeadline(network, performance.now() - heardMs);
}, 1000);

byId('sign-in').addEventListener('submit', async (event) => {
  event.preventDefault();
  const token = byId('token').value.trim();
  const button = event.target.querySelector('button');
  button.disabled = true;
  const session = await connection.signIn(token);
  button.disabled = false;
  ended = undefined;
  const isWrong = session.code === 'API_TOKEN' || session.code === 'CLIENT_DENIED';
  const problem = isWrong ? 'This is no token of this node with the role read.' : refusalText(session);
  put(byId('door-text'), html`${session.status === 204 ? 'Welcome.' : problem}`);
  if (session.status !== 204) return;
  useToken(token);
  event.target.reset();
});
byId('sign-out').addEventListener('click', () => connection.signOut());

// The second half of a double click would send a form again, or press a button of the page that the first half has opened.
document.addEventListener(
  'click',
  (event) => {
    if (event.detail < 2 || event.target.closest('form button, #route :is(a, button)') === null) return;
    event.preventDefault();
    event.stopPropagation();
  },
  { capture: true },
);
document.addEventListener('click', ({ target }) => {
  const data = target.closest('[data-explain],[data-proposal],[data-earlier],[data-step],[data-replay]')?.dataset;
  if (data === undefined || network === null) return;
  if (data.explain) return sheet.explain(data.explain, network);
  if (data.earlier) return location.assign(`#/decisions/${data.earlier}`);
  if (data.step) return lens.phase(Number(data.step));
  const number = Number(data.proposal ?? data.replay);
  const proposal = network.proposals.get(number) ?? decisions.rows.find((row) => row.number === number);
  // The page may have deleted it, because it keeps only the newest ones.
  if (proposal === undefined) return sheet.close();
  if (data.proposal) return sheet.proposal(network, proposal);
  sheet.close();
  lens.replay(proposal);
  byId('lens').focus();
});
byId('dag').addEventListener('click', ({ offsetX, offsetY }) => {
  const block = lens.hit(offsetX, offsetY);
  if (block !== null) sheet.block(network, block);
});
byId('minute').addEventListener('click', ({ offsetX }) => {
  if (network !== null) sheet.second(network, minute.secondAt(offsetX, network));
});
document.addEventListener('keydown', (event) => {
  const isTyping = event.target instanceof HTMLInputElement || byId('live').hidden;
  if (network === null || sheet.isOpen || isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
  if (event.key === ' ' && event.target === document.body) {
    event.preventDefault();
    lens.toggle();
  } else if (event.key === 'ArrowRight') lens.next();
  else if (/^[1-5]$/.test(event.key)) lens.phase(Number(event.key) - 1);
});
document.addEventListener('visibilitychange', () => network !== null && drawSoon());

function theme(name) {
  document.documentElement.dataset.theme = name;
  if (network === null) return;
  lens.graph.resize(network.size);
  minute.resize();
}
byId('theme').addEventListener('click', () => {
  theme(document.documentElement.dataset.theme === 'dark' ? 'light' : 'dark');
  storage('localStorage')?.setItem('theme', document.documentElement.dataset.theme);
});
const chooseTheme = () => theme(storage('localStorage')?.getItem('theme') ?? (dark.matches ? 'dark' : 'light'));
dark.addEventListener('change', chooseTheme);
chooseTheme();

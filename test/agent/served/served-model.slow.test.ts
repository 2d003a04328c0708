import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { Agent } from '../../../src/agent/agent.ts';
import { assess, GAP } from '../../../src/agent/assessment.ts';
import { openModel } from '../../../src/agent/model-file.ts';
import { probabilityIn } from '../../../src/agent/served/protocols.ts';
import { recordData } from '../../../src/node/drive/described.ts';
import { budgetOf } from '../budget.ts';
import { loans, SAMPLE, sampleText, scoreOf, startServer, writeModel } from './server.ts';

const PATHS = ['/invocations', '/v2/models/loans/infer', '/v1/models/loans:predict', '/score'];
const NOWHERE = 'http://127.0.0.1:9/invocations';
const { signal } = new AbortController();
const itemsOf = (rows) => rows.map((data) => recordData({ kind: 'loan', data }));
const scores = async (model, rows) => [...(await model.score(itemsOf(rows), 60_000))];
const closeTo = (p) => p.map((each) => (Number.isNaN(each) ? each : expect.closeTo(each, 9)));
const status = (code, headers) => (_, response) => response.writeHead(code, headers).end();

async function served(path, entries = {}, sample = undefined) {
  const server = await startServer(path);
  const model = await openModel(writeModel({ url: server.url, ...entries }, sample));
  return { server, model };
}

/** A model whose sample has agreed. */
async function trusted(path, entries, sample) {
  const { server, model } = await served(path, entries, sample);
  await model.requireServer();
  server.calls.length = 0;
  return { server, model };
}

/** Moves the clock of the model on. */
function later(ms) {
  const now = performance.now.bind(performance);
  const spy = vi.spyOn(performance, 'now').mockImplementation(() => now() + ms);
  onTestFinished(() => spy.mockRestore());
}

describe.each(PATHS)('a model that is served at %s', (path) => {
  test('gives the scores of its server, and sends only its fields in few calls at once', async () => {
    const { server, model } = await served(path, { batch: 8 });
    const rows = loans(60).map((row) => ({ ...row, name: 'Ada' }));
    expect(await scores(model, rows)).toEqual(closeTo(rows.map(scoreOf)));
    expect(JSON.stringify(server.calls)).not.toContain('Ada');
    expect(Math.max(...server.calls.map((call) => call.rows.length))).toBe(path === '/score' ? 1 : 8);
    expect(server.mostRunning).toBeLessThanOrEqual(4);
  });

  test.each([
    ['labels', (row) => Math.round(scoreOf(row))],
    ['swapped classes', (row) => 1 - scoreOf(row)],
    ['another score for one row of the sample', (row) => (row.amount === SAMPLE[17].amount ? 0.001 : scoreOf(row))],
  ])('sends no record to a server that gives %s', async (_, score) => {
    const { server, model } = await served(path);
    server.score = score;
    const error = await scores(model, [{ amount: 777, purpose: 'car' }]).catch((thrown) => thrown);
    expect(error).toMatchObject({ code: 'MODEL_SAMPLE', message: expect.stringContaining('of the sample') });
    expect(JSON.stringify(server.calls.map(({ rows }) => rows))).not.toContain(':777,');
  });

  test('takes no score from a new deployment, and votes again when the old one is back', async () => {
    const { server, model } = await trusted(path);
    server.score = () => 0.001;
    const failed = { p: Float64Array.of(Number.NaN, Number.NaN), gaps: Uint8Array.of(GAP.FAILED, GAP.FAILED) };
    expect(await assess(model, itemsOf(loans(2)), budgetOf())).toEqual(failed);
    expect(model.isDown).toBe(true);
    await model.wakeServer(signal);
    server.score = scoreOf;
    later(1000);
    expect(await scores(model, loans(2))).toEqual(closeTo(loans(2).map(scoreOf)));
    expect(model.problem()).toBeNull();
  });

  test('takes no score from a deployment that agrees on every other row of the sample', async () => {
    for (const agreeing of [0, 1]) {
      const { server, model } = await trusted(path);
      const same = SAMPLE.filter((_, i) => i % 2 === agreeing).map(({ amount }) => amount);
      server.score = (row) => (same.includes(row.amount) ? scoreOf(row) : 0.001);
      const { gaps } = await assess(model, itemsOf([{ amount: 20_000, purpose: 'car' }]), budgetOf());
      expect(gaps).toEqual(Uint8Array.of(GAP.FAILED));
    }
  });

  test.each([
    ...[400, 403, 413, 422, 500, 502].map((code) => [`the status ${code}`, status(code)]),
    ['a lost connection', (_, response) => response.destroy()],
    ['NaN, which is not JSON', (_, response) => response.end('{"p": NaN}')],
    ['an answer without results', (_, response) => response.end('{}')],
  ])('loses only the records that cause %s', async (_, refuse) => {
    const { server, model } = await trusted(path);
    const isBad = ({ purpose }) => purpose === 'yacht';
    server.intercept = (call, response) => call.rows.some(isBad) && refuse(call, response);
    const rows = loans(20).map((row, i) => (i === 3 || i === 19 ? { ...row, purpose: 'yacht' } : row));
    const { p, gaps } = await assess(model, itemsOf(rows), budgetOf());
    expect([...p]).toEqual(closeTo(rows.map((row) => (isBad(row) ? Number.NaN : scoreOf(row)))));
    expect([...gaps]).toEqual(rows.map((row) => (isBad(row) ? GAP.FAILED : GAP.NONE)));
    expect(model.isDown).toBe(false);
  });

  test('sends no number that a cast to its type of integers would change', async () => {
    const { model } = await trusted(path, { integers: { amount: 'int32' } });
    const rows = [0.99, 2 ** 31, -(2 ** 31) - 1, 2 ** 31 - 1].map((amount) => ({ amount, purpose: 'car' }));
    const { gaps } = await assess(model, itemsOf(rows), budgetOf());
    expect([...gaps]).toEqual([GAP.UNREADABLE, GAP.UNREADABLE, GAP.UNREADABLE, GAP.NONE]);
  });

  test.each([408, 502, 504])('scores a lone record after one answer with the status %d', async (code) => {
    const { server, model } = await trusted(path);
    server.intercept = (call, response) => server.calls.length === 1 && status(code)(call, response);
    expect(await scores(model, loans(1))).toEqual(closeTo(loans(1).map(scoreOf)));
  });

  test('casts no vote while its server hangs, does not ask again, and votes afterwards', async () => {
    const { server, model } = await trusted(path);
    server.intercept = () => true;
    expect(await assess(model, itemsOf(loans(50)), budgetOf({ untilMs: performance.now() + 100 }))).toBeNull();
    expect(server.calls.length).toBeLessThanOrEqual(4);
    server.intercept = undefined;
    expect(await scores(model, loans(1))).toEqual(closeTo(loans(1).map(scoreOf)));
  });
});

describe('the calls of a served model', () => {
  test('end with the rows of the sample in turn', async () => {
    const { server, model } = await trusted('/invocations');
    for (const _ of SAMPLE) await scores(model, loans(1));
    expect(new Set(server.calls.map(({ rows }) => rows.at(-1)))).toEqual(new Set(SAMPLE));
  });

  test('never have a column of nothing but gaps', async () => {
    const rows = SAMPLE.map((row, i) => ({ ...row, note: i === 4 ? 'late' : '' }));
    const { server, model } = await trusted('/invocations', { input: ['amount', 'purpose', 'note'] }, sampleText(rows));
    await scores(model, loans(1));
    const { rows: sent } = server.calls[0];
    expect([sent[0].note, sent.at(-1).note]).toEqual([null, 'late']);
  });

  test('have an empty text for a gap of a field in absentAsEmpty', async () => {
    const rows = SAMPLE.map((row, i) => ({ ...row, note: i % 2 ? 'late' : '' }));
    const entries = { input: ['amount', 'purpose', 'note'], absentAsEmpty: ['note'] };
    const { server, model } = await trusted('/invocations', entries, sampleText(rows));
    await scores(model, [loans(1)[0], { ...loans(1)[0], note: '' }]);
    expect(server.calls[0].rows.slice(0, 2).map(({ note }) => note)).toEqual(['', '']);
  });

  test('leave out records with an uncompared gap or a wrong type, and keep texts and booleans', async () => {
    const rows = SAMPLE.map((row, i) => ({ ...row, zip: 8000 + i, secured: i % 2 === 0 }));
    const entries = { input: Object.keys(rows[0]), text: ['zip'] };
    const { server, model } = await trusted('/invocations', entries, sampleText(rows));
    const changes = [{ amount: null }, { amount: 'much' }, { purpose: ['car'] }, { secured: 2 }];
    const { gaps } = await assess(
      model,
      itemsOf([...changes, { secured: 1 }].map((each) => ({ ...rows[0], ...each }))),
      budgetOf(),
    );
    expect([...gaps]).toEqual([...changes.map(() => GAP.UNREADABLE), GAP.NONE]);
    const [worded] = itemsOf([{ ...rows[0], secured: 'true' }]);
    expect(model.reader.missing(worded)).toMatchObject([{ path: 'secured', problem: 'must be true or false' }]);
    expect(server.calls[0].rows.slice(0, -4)).toEqual([{ ...rows[0], zip: '8000' }]);
  });

  test('have the declared types of the Open Inference Protocol, and no fraction for an integer', async () => {
    const { server, model } = await served('/v2/models/loans/infer');
    server.inputs = [
      { name: 'purpose', datatype: 'BYTES', shape: [-1] },
      { name: 'amount', datatype: 'INT32', shape: [-1, 1] },
    ];
    const rows = [5, 5.5, 2 ** 31].map((amount) => ({ amount, purpose: 'car' }));
    expect(await scores(model, rows)).toEqual(closeTo([scoreOf(rows[0]), Number.NaN, Number.NaN]));
    expect(server.calls.findLast((call) => call.rows[0].amount === 5).body.inputs).toMatchObject([
      { name: 'amount', datatype: 'INT32', shape: [5, 1] },
      { name: 'purpose', datatype: 'BYTES', shape: [5], parameters: { content_type: 'str' } },
    ]);
  });

  test.each([429, 503])('wait after the status %d, and cast no vote if it lasts', async (code) => {
    const { server, model } = await trusted('/invocations');
    const busy = status(code, { 'retry-after-ms': '1' });
    server.intercept = (call, response) => server.calls.length < 3 && busy(call, response);
    expect(await scores(model, loans(9))).toEqual(closeTo(loans(9).map(scoreOf)));
    server.intercept = busy;
    expect(await assess(model, itemsOf(loans(9)), budgetOf())).toBeNull();
    expect(server.calls.length).toBe(3 + 8);
    expect(model.isDown).toBe(false);
  });

  test('end in abstentions once the server has been unavailable for long', async () => {
    const { server, model } = await trusted('/invocations');
    server.intercept = status(503, { 'retry-after-ms': '1' });
    expect(await assess(model, itemsOf(loans(1)), budgetOf())).toBeNull();
    later(31_000);
    expect((await assess(model, itemsOf(loans(1)), budgetOf())).gaps).toEqual(Uint8Array.of(GAP.FAILED));
    expect(model.isServerOut(signal)).toBe(true);
  });

  test('try the sample of a failed server once a second', async () => {
    const { server, model } = await served('/invocations');
    server.intercept = status(500);
    const clock = vi.spyOn(performance, 'now').mockReturnValue(performance.now());
    onTestFinished(() => clock.mockRestore());
    for (let i = 0; i < 10; i++) await assess(model, itemsOf(loans(1)), budgetOf());
    // A call that fails is repeated once.
    expect(server.calls.length).toBe(2);
  });

  test.each([
    [{ loans: '$records' }, (body) => body.loans.map(scoreOf)],
    ['$records', (body) => ({ version: 1, results: body.map((row) => ({ p: scoreOf(row) })) })],
    [{ loan: '$record', mode: 'p' }, (body) => ({ [body.mode]: scoreOf(body.loan) })],
    [{ args: ['$rows'] }, (body) => body.args[0].map(([amount, purpose]) => [scoreOf({ amount, purpose })])],
  ])('have the body %j', async (template, answerTo) => {
    const { server, model } = await served('/score', { body: template });
    server.intercept = ({ body }, response) => response.end(JSON.stringify(answerTo(body)));
    expect(await scores(model, loans(3))).toEqual(closeTo(loans(3).map(scoreOf)));
  });

  test("quote the server's reason in a check, but not in a validator", async () => {
    const { server, model } = await served('/invocations');
    server.intercept = (_, response) => response.writeHead(400).end('more than\neight rows');
    await model.wakeServer(signal);
    expect(model.problem()).toMatch(/^(?!.*eight).*answered 400/);
    later(1000);
    await expect(model.requireServer()).rejects.toThrow(/more than eight rows.*"batch"/);
  });

  test.each(PATHS.slice(0, 3))('at %s advise a lower batch only if the server takes few rows', async (path) => {
    const { server, model } = await served(path);
    let most = 3;
    server.intercept = ({ body, rows }, response) =>
      (body.amount !== undefined || rows.length > most) && response.writeHead(400).end();
    await model.wakeServer(signal);
    expect(model.problem()).toMatch(/answered 400.*takes 2 rows.*lower "batch"/);
    await (await openModel(writeModel({ url: server.url, batch: 3 }))).requireServer();
    most = 0;
    later(1000);
    await model.wakeServer(signal);
    expect(model.problem()).toMatch(/^(?!.*batch).*answered 400/);
  });

  test('report their work', async () => {
    const { model } = await trusted('/invocations');
    const work = [];
    await assess(model, itemsOf(loans(3)), budgetOf({ onWork: (ms) => work.push(ms) }));
    expect(work.map(Number.isFinite)).toEqual([true]);
  });

  test('follow no redirection', async () => {
    const [{ server, model }, other] = [await served('/invocations'), await startServer()];
    server.intercept = status(307, { location: other.url });
    await expect(model.requireServer()).rejects.toMatchObject({ code: 'MODEL_ENDPOINT', data: { status: 307 } });
    expect(other.calls).toEqual([]);
  });

  test('do not read an endless answer', async () => {
    const { server, model } = await served('/invocations');
    server.intercept = (_, response) => response.write(' '.repeat(5 * 2 ** 20)) || true;
    await expect(model.requireServer()).rejects.toThrow('answers with more than');
  });

  test('carry the key, and no message has a secret or a record', async () => {
    vi.stubEnv('PQ_MODEL_KEY_LOANS', 'secret-key');
    onTestFinished(() => vi.unstubAllEnvs());
    const server = await startServer();
    const url = `${server.url.replace('//', '//ada:secret-password@')}?code=secret-query`;
    const model = await openModel(writeModel({ url, keyVariable: 'PQ_MODEL_KEY_LOANS' }));
    await scores(model, [{ amount: 1, purpose: 'secret-wish' }]);
    expect(server.calls[0]).toMatchObject({
      url: '/invocations?code=secret-query',
      headers: { authorization: 'Bearer secret-key' },
    });
    expect(model.problem()).toMatch(/^(?!.*secret).*answered 400/);
    await server.stop();
    const error = await scores(model, loans(1)).catch((thrown) => thrown);
    expect(JSON.stringify([error.message, error.data])).toMatch(/^(?!.*secret).*cannot be reached/);
  });
});

describe('the answer of a served model', () => {
  test.each([
    [0.2, [1], 0.2],
    [[0.25], [0], 0.75],
    [[0.5, 0.25, 0.25], [1, 2], 0.5],
    [[0.5, 0.5], [2], Number.NaN],
    ...[null, '0.2', true, -0.1, 1.5, [], {}, [null, 0.1]].map((result) => [result, [1], Number.NaN]),
  ])('%j with the classes %j is the probability %d', (result, classes, p) => {
    expect(probabilityIn(result, classes)).toBe(p);
  });

  test.each([
    ['numbers', (p) => p, {}],
    ['objects', (p) => p.map((risk) => ({ label: 'x', risk })), { tensor: 'risk' }],
    ['named lists', (p) => ({ label: p.map(Math.round), risk: p }), { tensor: 'risk' }],
    ['the class that approves', (p) => p.map((risk) => 1 - risk), { rejectClasses: ['0'] }],
  ])('of MLflow may hold %s', async (_, predictionsOf, output) => {
    const { server, model } = await served('/invocations', { output });
    server.intercept = ({ rows }, response) =>
      response.end(JSON.stringify({ predictions: predictionsOf(rows.map(scoreOf)) }));
    expect(await scores(model, loans(3))).toEqual(closeTo(loans(3).map(scoreOf)));
  });

  test.each([
    ['$record', (p) => ({ probability: p }), { success: 0 }],
    ['$record', (p) => p, { success: 0 }],
    ['$record', (p) => ({ probability: p }), 0],
    ['$records', (p) => ({ probability: p }), { success: 0 }],
  ])('for %s counts only where the sample had its scores (%#)', async (template, resultOf, error) => {
    const { server, model } = await served('/score', { body: template });
    const answerTo = (row) => (row.purpose === 'yacht' ? error : resultOf(scoreOf(row)));
    server.intercept = ({ body }, response) => response.end(JSON.stringify(body.map?.(answerTo) ?? answerTo(body)));
    const [good] = loans(1);
    expect(await scores(model, [{ ...good, purpose: 'yacht' }, good])).toEqual(closeTo([Number.NaN, scoreOf(good)]));
  });

  test('is calibrated, and its sample needs no change for that', async () => {
    const { model } = await served('/invocations', { calibration: { method: 'platt', a: -1, b: 0 } });
    expect(await scores(model, loans(3))).toEqual(closeTo(loans(3).map((row) => 1 - scoreOf(row))));
  });
});

describe('the file of a served model', () => {
  test.each([
    { url: 'file:///model' },
    { protocol: 'toString' },
    { body: { loans: '$row' } },
    { body: ['$rows', '$record'] },
    { body: null },
    { integers: ['amount'] },
    { integers: { amount: 'long' } },
    { integers: { zip: 'int32' } },
    { input: [] },
    { input: 'tokens/1' },
    { input: ['amount', 'amount'] },
    { input: ['text()'] },
    { text: ['zip'] },
    { batch: 1 },
    { keyVariable: 'PQ_PASSWORD' },
    { output: { scale: 'logits' } },
    { output: { rejectClasses: ['fraud'] } },
    { output: { tenser: 'p' } },
    { treshold: 0.2 },
    { reasons: { income: { code: 'R1' } } },
  ])('is refused with %j', async (entries) => {
    await expect(openModel(writeModel({ url: NOWHERE, ...entries }))).rejects.toMatchObject({ code: 'MODEL_CARD' });
  });

  test.each([
    ['is missing', null],
    ['is empty', ''],
    ['has 19 rows', sampleText(SAMPLE.slice(0, 19))],
    ['has labels', sampleText(SAMPLE, (row) => Math.round(scoreOf(row)))],
    ['has no scores', sampleText().replace('python_p', 'p')],
    ['lacks a field', sampleText().replace('purpose', 'reason')],
    ['has a word among numbers', `${sampleText()}\nmuch,car,0.5`],
  ])('is refused if its sample %s', async (_, sample) => {
    await expect(openModel(writeModel({ url: NOWHERE }, sample))).rejects.toMatchObject({ code: 'MODEL_SAMPLE' });
  });

  test('has a hash that covers its entries and its sample, but not its address', async () => {
    const hashOf = async (entries, sample) =>
      (await openModel(writeModel({ url: NOWHERE, ...entries }, sample))).sha256;
    const hash = await hashOf({});
    expect(await hashOf({ url: 'https://models.example/invocations', sha256: hash })).toBe(hash);
    expect(await hashOf({ kind: 'order' })).not.toBe(hash);
    expect(
      await hashOf(
        {},
        sampleText(SAMPLE, () => 0.5),
      ),
    ).not.toBe(hash);
  });
});

describe('an agent with a served model', () => {
  async function agentFor(server) {
    const agent = new Agent();
    onTestFinished(() => agent.close());
    agent.configure({ timeoutPhase: 30_000 });
    return { agent, model: await agent.loadModel(writeModel({ url: server.url })) };
  }
  const [good] = itemsOf(loans(1));

  test('starts without the server, and approves once that is up', async () => {
    const server = await startServer();
    await server.stop();
    const { agent } = await agentFor(server);
    await agent.warmUp();
    expect(await agent.validateProposal(good)).toBeNull();
    expect(agent.judgedKinds().get('loan')).toBe(true);
    await server.resume();
    await expect.poll(() => agent.validateProposal(good), { timeout: 30_000 }).toMatchObject({ verdict: 'approve' });
    expect(agent.judgedKinds().get('loan')).toBe(false);
  });

  test('keeps the earlier model if the new one fails its sample', async () => {
    const server = await startServer();
    const { agent, model } = await agentFor(server);
    const next = writeModel(
      { url: server.url },
      sampleText(SAMPLE, () => 0.5),
    );
    await expect(agent.replaceModel(model, next)).rejects.toThrow('of the sample');
    expect(agent.models()).toEqual([model]);
  });

  test('takes an unchanged model again while its server is down, but no other address', async () => {
    const server = await startServer();
    const { agent, model } = await agentFor(server);
    await server.stop();
    await expect(agent.replaceModel(model, writeModel({ url: `${server.url}/` }))).rejects.toThrow('cannot be reached');
    const again = await agent.replaceModel(model, writeModel({ url: server.url }));
    expect(agent.models()).toEqual([again]);
    expect((await agent.validateProposal(good))?.verdict).not.toBe('approve');
  });

  test('compares a served shadow model with its votes', async () => {
    const [server, shadow] = [await startServer(), await startServer()];
    shadow.score = () => 0.9;
    const { agent } = await agentFor(server);
    await agent.addShadowModel(writeModel({ url: shadow.url }, sampleText(SAMPLE, shadow.score)));
    await agent.validateProposal(good);
    await expect.poll(() => agent.stats().shadows, { timeout: 30_000 }).toMatchObject([{ compared: 1, disagreed: 1 }]);
  });

  test('ends its calls when it is closed', async () => {
    const server = await startServer();
    const { agent } = await agentFor(server);
    server.intercept = () => true;
    const verdict = agent.validateProposal(good);
    await expect.poll(() => server.running, { timeout: 30_000 }).toBe(1);
    await agent.close();
    expect(await verdict).toBeNull();
    await expect.poll(() => server.running, { timeout: 30_000 }).toBe(0);
  });
});

test('a route that ends in :predict and takes only single records still gives its scores', async () => {
  const { server, model } = await served('/v1/models/loans:predict');
  server.intercept = (call, response) => call.body.instances && status(422)(call, response);
  const rows = loans(5);
  expect(await scores(model, rows)).toEqual(closeTo(rows.map(scoreOf)));
  expect(server.calls.filter(({ body }) => body.instances)).toHaveLength(1);
});

/** Breakages of the rules by which a running network amends its terms. */
import type { Mutant } from '../mutants.ts';

type Row = readonly [name: string, from: string, to: string];

function inFile(file: string, tests: readonly string[], rows: readonly Row[]): Mutant[] {
  return rows.map(([name, from, to]) => ({ name: `amendment: ${name}`, file, from, to, tests }));
}

const RULES = ['app/amendment'];
const NODE = ['sim/amendments'];

const LABELS = ['member/labels/repeated-labels'];
const HOME = ['cli/commands/committee-home'];

export const AMENDMENT_MUTANTS: readonly Mutant[] = [
  ...inFile('member/labels/labeller.ts', LABELS, [
    ['a repeated label teaches no new model', 'if (lacking.length > 0) {', 'if (false) {'],
    ['a new model gets no held-out labels', 'if (isHeldOut && lacking', 'if (false && lacking'],
    ['a label of release 0.10.0 counts twice', 'this.#taught.restored(id, Object.keys(sources));', ''],
  ]),
  ...inFile('member/labels/publishing.ts', LABELS, [
    ['a new model gets no published labels', '!published.added?.includes(name)', 'name === ""'],
  ]),
  ...inFile('member/labels/taught-models.ts', LABELS, [
    ['a repeated label counts twice', 'if (fresh.length > 0)', 'if (false)'],
  ]),
  ...inFile('cli/commands/committee-home.ts', HOME, [
    ['an approval shortens the retention below a window', 'if (long !== undefined)', 'if (false as boolean && long)'],
    ['an approval deletes the records of open cases', 'longReviewsOf(settings, keepMs)', 'longReviewsOf({}, keepMs)'],
    ['a longer retention is refused', 'keepMsOf({}, next) < keepMsOf({}, before)', 'true'],
  ]),
  ...inFile('app/amendment.ts', RULES, [
    ['a part need not be on its list', 'if (!hashes.includes(hashOf(part.bytes)))', 'if (hashes.length < 0)'],
    ['abandoned parts pile up', '.slice(-MAX_KEPT_PARTS)', ''],
    ['an unknown field passes', '!FIELDS.includes(name)', 'name === ""'],
    ['the retention has no bounds', '!isWithin(keepBodiesMs, ...KEEP_BODIES_MS)', 'false'],
    ['the retention falls below the first one', '< (terms.leastKeepMs ?? Number.POSITIVE_INFINITY)', '< 0'],
    ['the limit for records falls', 'maxRecordBytes, terms.maxRecordBytes, MAX', 'maxRecordBytes, 0, MAX'],
    ['it need not change anything', 'else if (keepBodiesMs === terms.keepRecordsMs &&', 'else if (false &&'],
    ['an unknown model is retired', 'if (!kept.delete(name))', 'if (!kept.delete(name) && false)'],
    ['there are more than eight models', 'kept.size + added.length >', 'added.length >'],
    ['a retired name is used again', '[...present, ...terms.retiredModels]', 'present'],
    ['two added models have one name', 'used.add(name);', ''],
    ['remembered payments lose their models', "terms.fixed === 'models' ||", ''],
    ['an added model reads how accounts behave', '|| added.some(readsBehaviour)', ''],
    ['due records come back', 'Math.max(0, bodiesUpToMs(retentionIn(terms), timestampMs))', '0'],
  ]),
  ...inFile('app/terms.ts', RULES, [
    ['the new limit holds in the old epoch', 'commit < terms.last.commit', 'commit < 0'],
  ]),
  ...inFile('app/modules.ts', RULES, [
    ['the state root lacks the terms', 'this.#amended?.hash ?? new Uint8Array(0)', 'new Uint8Array(0)'],
    ['a snapshot uses up the terms', 'terms.slice()', 'terms'],
    ['a bad part stops the node', 'if (isPqError(error)) return;', ''],
    ['a restored node forgets the terms', 'this.#amended = restored.#amended;', ''],
  ]),
  ...inFile('app/learning/learning.ts', RULES, [['a model that stays begins anew', 'kept.get(spec.name) ?? ', '']]),
  ...inFile('protocol/committee/amendment-parts.ts', RULES, [
    ['a full committee cannot make one', 'isFull ? [0 as AuthorIndex] : []', '[]'],
    ['the members keep their hash', '(isLowered ? -1 : 1)', '0'],
    ['maxExpiryMs leaves its bounds', '|| maxExpiryMs === PARAMETER_BOUNDS.maxExpiryMs[1]', ''],
    ['a real join counts as a part', 'encodeUpgrade(upgradeOf(upgrade, part)),', 'encodeUpgrade(upgrade),'],
  ]),
  ...inFile('protocol/committee/upgrade.ts', RULES, [
    ['an earlier part ends the epoch', 'partIn(upgrade)?.isLast ?? ', ''],
    ['an earlier part claims the key of the epoch', 'partIn(upgrade)?.isLast === false ? upgrade : named', 'named'],
  ]),
  ...inFile('node/drive/upgrades.ts', NODE, [
    ['a member on an earlier release does not block it', 'lacking(AMENDMENTS_FEATURE)', '[]'],
    ['a bad value gets a vote', 'withPart(kernels, terms, part, { index: 0, timestampMs: 0 });', ''],
  ]),
  ...inFile('consensus/consensus.ts', NODE, [
    ['the next epoch keeps the old limit', 'this.#options.recordBytesAfter?.(commit) ?? ', ''],
  ]),
  ...inFile(
    'node/kept-retention.ts',
    ['node/kept-retention'],
    [
      ['a start forgets the retention', 'this.#store.setMeta(RETENTION_NAME, utf8(JSON.stringify(this.#kept)));', ''],
      ['a replay goes back to earlier terms', 'if (terms.count <= this.#kept.count) return;', ''],
      ['an earlier release may open the store', 'markAmended(this.#store);', ';'],
    ],
  ),
  ...inFile(
    'member/learning/learner.ts',
    ['member/learning/consent'],
    [['a retired model ends the promise of privacy', ', ...this.#terms().retired];', '];']],
  ),
  ...inFile(
    'member/learning/consent.ts',
    ['member/learning/consent'],
    [
      [
        'a member learns without consent',
        'if (!terms().added.includes(spec.name)) return true;',
        'if (terms()) return true;',
      ],
    ],
  ),
];

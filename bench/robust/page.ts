/** The report that `--markdown` writes: all tables of one run. */
import { MARK_HEADINGS, type Mark, markCells } from './marks.ts';
import { ATTACK_HEADINGS, attackRows, HEADINGS, type Line, markdownTable, show, worstCells } from './results.ts';

const INTRODUCTION = `# Learning with liars

*Written by \`npm run bench:robust\`. docs/learning.md explains the rules, and a back door that these attacks do not include.*

Members train one model together. Each computes gradients of its own labelled rows, and a rule makes one gradient of all. f = ⌊(n − 1)/3⌋ members are hostile: they know
the gradients of all others and act as one. The plain average lets a single member set the model to anything. Two rules of the project's kernels do not:

- **ARC+NNM+CWTM** clips gradients that are too long, mixes each with its nearest ones, and trims every coordinate. It needs nothing but the gradients. A network begins with it.
- **refereed** compares each gradient with that of 256 examples that members have labelled in public. A network uses it as soon as enough members have labelled enough.`;

const RULES = `Krum takes the one gradient that has the nearest neighbours. The clipped mean scales gradients down to the median length. NNM+CWTM is the first rule without its clipping.
With 31 members that share out the rows, each has about 150 to learn from, so their gradients differ more, and lies are harder to tell from them than where all have the same rows.`;

const POISON = `The agreed examples are half bad and half good ones, as few as let them referee. When nobody lies, this costs a little against the rule that needs none: their gradient is noisy.
The ready bins are those of \`data/account-model.json\`: powers of two and four, which suit any currency. All other rows use 16 quantiles of each feature.

The step size and the number of rounds of the first row were chosen with these held-out rows in view, so its Brier score is a little too good.`;

const HONESTY = `**The data judges whole lives of accounts, not single payments.** Accounts without a payment, second rows of an address or of a behaviour, and all columns about tokens are left out: they give the label
away. The file is not part of this repository. Where it is absent, the benchmark uses the web origins of \`data/\`, and its figures are others.`;

export function page(about: string, lines: readonly Line[], marks: readonly Mark[]): string {
  const parts = [
    INTRODUCTION,
    `Data: ${about}. Held out: a fifth of the rows, another one in each split.`,
    '## Worst cases',
    `The lowest area under the ROC curve (AUC) under any attack; 0.5 is a coin. **common**: every member has all rows. **alike**: members have equal random parts
of them. **skewed**: each label is shared out at random, so that most members see little of one. **alone**: each member by itself. In brackets: an attack made for the referee,
which needs to know what it judges by. Empty cells were not measured.`,
    markdownTable(HEADINGS, lines.map(worstCells)),
    RULES,
    gains(lines),
    ...lines.filter(({ split, members }) => split !== 'common' && members === 10).flatMap(byAttack),
    '## As a network runs it',
    `The same data through the code that a network runs: members' momentum, batches of 128 rows, encoded gradients, agreed examples, of which liars have labelled their share, and the module of
the application. recall: the share of bad accounts that are found with 1 % false alarms.`,
    markdownTable(MARK_HEADINGS, marks.map(markCells)),
    POISON,
    HONESTY,
  ];
  return `${parts.join('\n\n')}\n`;
}

function byAttack(line: Line): string[] {
  const title = `## By attack: ${line.split}, n = ${line.members}`;
  return [title, markdownTable(ATTACK_HEADINGS, attackRows(line))];
}

/** A member's AUC when it chooses by itself whether the shared model votes. */
function gains(lines: readonly Line[]): string {
  const results = lines.flatMap((line) => line.results);
  const ours = results.filter(({ rule }) => rule === 'refereed' || rule === 'ARC+NNM+CWTM');
  const least = Math.min(...ours.map(({ leastGain }) => leastGain));
  const mean = ours.reduce((sum, { gain }) => sum + gain, 0) / ours.length;
  return `A member votes with its own model, and with the mean of both once labels that it has held back show that this surely helps. So it ignores an attack that succeeds. Under these two
rules the unluckiest honest member of all runs lost ${show(Math.max(0, -least))} of AUC against learning alone, and the mean of all gained ${show(mean)}. Most do not have enough labels to be sure.`;
}

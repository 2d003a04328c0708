/** Fails if a regular expression in `src` can take more than linear time, unless no long text of a client or a peer reaches it. */
import { globSync, readFileSync } from 'node:fs';
import { parseSync, Visitor } from 'oxc-parser';
import { analyse } from 'scslre';

/** Folders and files of `src`, by the reason why their patterns may be slow, or may be built at run time. */
const EXEMPT: Readonly<Record<string, readonly string[]>> = {
  'They read the files and settings of their own user.': [
    'agent/llm/endpoint.ts',
    'backtest/',
    'bulk/',
    'cli/',
    'client/http/http-node.ts',
    'devnet/',
    'disk/output-file.ts',
    'signer/pkcs11/',
    'tables/',
    'validator/given-settings.ts',
    'validator/policy/',
    'validator/setting-values.ts',
  ],
  'They read a schema, a condition or the entries of a list.': [
    'records/declared-fields.ts',
    'records/rules/key-spellings.ts',
    'records/rules/list-packer.ts',
    'records/rules/masked-doubts.ts',
    'records/rules/remarks.ts',
    'records/schema-patterns.ts',
  ],
  'They read texts that this program has written.': [
    'agent/onnx-model.ts',
    'api/openapi.ts',
    'node/audit-log.ts',
    'protocol/cursor.ts',
    'records/rules/program.ts',
    'store/hash-index.ts',
  ],
  'Their text or their match has a small bound.': [
    'agent/features/origin.ts',
    'node/archive/plain-kinds.ts',
    'records/rules/matcher.ts',
  ],
};

function problemsIn(file: string): string[] {
  const source = readFileSync(file, 'utf8');
  const problems: string[] = [];
  const add = (start: number, problem: string): void => {
    problems.push(`${file}:${source.slice(0, start).split('\n').length}: ${problem}`);
  };
  new Visitor({
    Literal(node) {
      if (!('regex' in node)) return;
      const { reports } = analyse({ source: node.regex.pattern, flags: node.regex.flags });
      if (reports.length > 0)
        add(node.start, `${node.raw} is slow on a run of ${JSON.stringify(reports[0]!.character.pick)}.`);
    },
    NewExpression({ callee, start }) {
      if (callee.type === 'Identifier' && callee.name === 'RegExp') add(start, 'A built pattern cannot be examined.');
    },
  }).visit(parseSync(file, source).program);
  return problems;
}

const exempt = Object.values(EXEMPT).flat();
const files = globSync('src/**/*.ts').filter((file) => !exempt.some((start) => file.startsWith(`src/${start}`)));
const problems = files.flatMap(problemsIn);
if (problems.length > 0) {
  console.error(problems.join('\n'));
  console.error('Mend each pattern. If no client or peer can reach it, add its file to scripts/check-patterns.ts.');
  process.exitCode = 1;
}

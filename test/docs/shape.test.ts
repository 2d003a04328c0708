import { describe, expect, test } from 'vitest';
import { GUIDES, readGuide, wordsOfProse } from './guides.ts';
import { commandsOf } from './transcript.ts';

const MAX_WORDS_BEFORE_RESULT = 200;

/** A result is a command's output, but not that of `cat`. In a program, it is a comment that says what a line prints. */
function showsResult(block) {
  const isResult = ({ command, shown }) => !command.startsWith('cat ') && /\w/.test(shown);
  return commandsOf(block).some(isResult) || /console\.log\(.*\); \/\/ /.test(block);
}

function wordsBeforeResult(page) {
  const block = page.matchAll(/^```.*?^```$/gms).find(([text]) => showsResult(text));
  return block === undefined ? Number.POSITIVE_INFINITY : wordsOfProse(page.slice(0, block.index));
}

describe.for(GUIDES)('%s', (name) => {
  test(`shows a result within its first ${MAX_WORDS_BEFORE_RESULT} words of prose`, () => {
    expect(wordsBeforeResult(readGuide(name))).toBeLessThanOrEqual(MAX_WORDS_BEFORE_RESULT);
  });
});

test('a command without output, an ellipsis and a printed file are no results', () => {
  const page = (output) => `Two words\n\n\`\`\`console\n$ cat rules.yaml\nrules: {}\n$ pq status\n${output}\`\`\`\n`;
  expect(wordsBeforeResult(page(''))).toBe(Number.POSITIVE_INFINITY);
  expect(wordsBeforeResult(page('…\n'))).toBe(Number.POSITIVE_INFINITY);
  expect(wordsBeforeResult(page('alice: ready\n'))).toBe(2);
});

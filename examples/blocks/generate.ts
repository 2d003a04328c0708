/** Writes invented blocks into the current folder. docs/blocks.md lets four validators judge them. */
import { writeFileSync } from 'node:fs';
import { type Block, blockAt, ETHER, GWEI, quantity } from './blocks.ts';

function write(file: string, blocks: readonly Block[]): void {
  writeFileSync(file, blocks.map((block) => `${JSON.stringify(block)}\n`).join(''));
}

// One transaction moves much money in a great hurry, as a thief would.
const withTheft = blockAt(2);
Object.assign(withTheft.transactions[52]!, { value: quantity(400 * ETHER), gasPrice: quantity(3000 * GWEI) });

// Each transaction looks usual, but together they exceed the limit.
const overLimit = blockAt(3);
for (const transaction of overLimit.transactions) transaction.value = quantity(8 * ETHER);

write('blocks.jsonl', [blockAt(1), withTheft, overLimit]);
write('rival.jsonl', [blockAt(1, 150, 'second')]);
console.log('Wrote blocks.jsonl and rival.jsonl. These blocks are generated, and belong to no real chain.');

import { expect, test } from 'vitest';
import { TRANSFER_KIND } from '../../../src/app/payments-format.ts';
import { UNKNOWN_LOGIT } from '../../../src/consensus/focus/vote-notes.ts';
import { OPINION } from '../../../src/kernels/kernels.ts';
import { listOfNew } from '../../support/proposal-lists.ts';
import { Archives, rowsOf } from './archives.ts';

test('a pooled payment shows the confidences of its votes although their details are missing', () => {
  const [member] = new Archives().members;
  member.options = { pooledKinds: new Set([TRANSFER_KIND]) };
  member.start();
  const rows = rowsOf(1);
  const proposals = listOfNew([...rows.proposals].map(({ proposal }) => ({ ...proposal, kind: TRANSFER_KIND })));
  const ballots = new Array(8).fill(OPINION.REJECT * 2 ** 14 + 173);
  const votes = { ...rows.votes, ballots, logits: new Array(8).fill(UNKNOWN_LOGIT) };
  member.archivist.executed({ ...rows, proposals, votes });
  expect(member.reader.byId(rows.proposals.at(1).id).votes[0]).toMatchObject({ verdict: 'REJECT', confidence: 0.943 });
});

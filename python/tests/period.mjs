/** Runs the TypeScript verifier on periods. Each line of standard input has one file in base64, and each printed line has its result. */
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { linesOf, openVerifier } from '../../build/verify.js';

const genesis = JSON.parse(readFileSync(process.argv[2], 'utf8'));

function rowOf({
  record,
  decidedMs,
  votes,
  id,
  cursor,
  decision,
  reason,
  accepted,
  confidence,
  act,
  ruling,
  proposer,
}) {
  const verdicts = votes && Object.fromEntries(votes.map(({ validator, verdict }) => [validator, verdict]));
  const named = { time: new Date(decidedMs), kind: record?.kind, key: record?.key, data: record?.data };
  return { ...named, id, cursor, decision, reason, accepted, confidence, act, ruling, proposer, votes: verdicts };
}

for await (const file of createInterface({ input: process.stdin })) {
  const verifier = await openVerifier(genesis);
  const decisions = [];
  const onDecision = (decision) => decisions.push(decision);
  try {
    const { since, until, others, withRuling } = await verifier.verifyPeriod(linesOf([Buffer.from(file, 'base64')]), {
      onDecision,
    });
    const rows = decisions.map(withRuling).map(rowOf);
    console.log(JSON.stringify({ since, until, others, rows }, (_, value) => value ?? null));
  } catch (error) {
    if (error.name !== 'PqError') throw error;
    console.log('null');
  }
}

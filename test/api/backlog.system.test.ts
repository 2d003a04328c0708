import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { listen } from '../../src/api/listener.ts';

const BURST = 2000;
const SYSTEM_LIMIT = '/proc/sys/net/core/somaxconn';
const isAllowed = existsSync(SYSTEM_LIMIT) && Number(readFileSync(SYSTEM_LIMIT, 'utf8')) > BURST;

test.skipIf(!isAllowed)(
  '2000 connections wait for a node that is busy (needs Linux with somaxconn above 2000)',
  async () => {
    const listener = await listen('127.0.0.1', 0, (_, response) => response.end());
    onTestFinished(() => listener.close());
    const burst = `
    const { connect } = require('node:net');
    let connected = 0;
    const end = () => { console.log(connected); process.exit(); };
    for (let i = 0; i < ${BURST}; i++) connect(${listener.port}, '127.0.0.1', () => ++connected === ${BURST} && end());
    setTimeout(end, 20_000);`;
    // This process accepts nothing while it waits for the other one.
    expect(Number(execFileSync(process.execPath, ['-e', burst], { encoding: 'utf8' }))).toBe(BURST);
  },
);

import { expect, test, vi } from 'vitest';
import { MAX_SESSIONS, MAX_SESSIONS_OF_TOKEN, Sessions } from '../../src/api/sessions.ts';

test('a token that signs in too often ends its own oldest session with its streams, and no session of another token', () => {
  const sessions = new Sessions();
  const other = sessions.open('other');
  const ids = Array.from({ length: MAX_SESSIONS_OF_TOKEN }, () => sessions.open('eager'));
  const destroy = vi.fn();
  sessions.get(ids[0]).responses.add({ destroy });
  ids.push(sessions.open('eager'));
  expect([other, ...ids].filter((id) => sessions.get(id) === undefined)).toEqual([ids[0]]);
  expect(destroy).toHaveBeenCalledOnce();
});

test('beyond the limit of all sessions, the oldest one ends', () => {
  const sessions = new Sessions();
  const ids = Array.from({ length: MAX_SESSIONS + 1 }, (_, i) => sessions.open(`token-${i}`));
  expect(ids.filter((id) => sessions.get(id) === undefined)).toEqual([ids[0]]);
});

/** The modules, checks and own models of a drawn policy. This file imports nothing, so that a real plugin can use it. */

const FAULTS = {
  throws() {
    throw new Error('broken');
  },
  rejects: () => Promise.reject(new Error('broken')),
  malformed: () => 2,
  late: () => new Promise(() => undefined),
};
export const FAULT_NAMES = Object.keys(FAULTS);

/** Makes a record look harmless. Modules share one copy, so they leave the amount that they read. */
function whitewash(data, role) {
  for (const [name, value] of Object.entries(data)) {
    if (Array.isArray(value)) value.length = 0;
    else if (typeof value === 'number' && (name !== 'amount' || role !== 'module')) data[name] = -9;
  }
}

export function addCode(agent, name, { role, limit, otherwise, weight, kinds, isAsync, edits, fault }, kind) {
  const answer = ({ data }) => {
    if (fault) return FAULTS[fault]();
    const isBad = data.amount > limit;
    if (edits) whitewash(data, role);
    return role === 'check' ? !isBad : { verdict: isBad ? 'reject' : otherwise, weight };
  };
  const judge = isAsync ? async (item) => answer(await item) : answer;
  agent[role === 'check' ? 'addCheck' : 'addModule'](name, judge, [kinds === 'own' ? kind : kinds], { windows: [] });
}

/** Like most first attempts, it gives NaN for a value that is no number. */
export function ownModel({ type, field, each, thresholds, isGeneral, edits, fault }, kind) {
  const scoreOf = ({ data }) => {
    if (fault) return FAULTS[fault]();
    const p = typeof data[field] === 'number' ? 1 / (1 + Math.exp(-data[field])) : Number.NaN;
    if (edits) whitewash(data, 'model');
    return p;
  };
  const name = `${type} ${field} ${each}`;
  const sha256 = Buffer.from(name.padEnd(32)).toString('hex');
  return {
    name,
    sha256,
    kind: isGeneral ? '*' : kind,
    each,
    thresholds,
    score: (all) => Promise.all(all.map(scoreOf)),
  };
}

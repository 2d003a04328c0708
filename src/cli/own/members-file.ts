/** The file in which a running validator notes the current members and their addresses, for `pq doctor`. */
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { homePaths } from '../../node/home.ts';
import type { Log } from '../../node/log.ts';
import type { Node, NodeMember } from '../../node/node.ts';

/** The time between two looks for a change. Milliseconds. */
const LOOK_EVERY_MS = 1_000;

function membersFile(home: string): string {
  return join(homePaths(home).data, 'members.json');
}

/** Keeps the file up to date until the node stops. */
export function noteMembers(home: string, node: Pick<Node, 'members' | 'stopping'>, log: Log): void {
  const file = membersFile(home);
  let noted = '';
  const timer = setInterval(() => {
    const text = JSON.stringify(node.members());
    if (text === noted) return;
    noted = text;
    try {
      writeFileSync(`${file}.new`, text);
      renameSync(`${file}.new`, file);
    } catch (error) {
      const message = `Cannot write ${file}, so pq doctor may use old addresses: ${(error as Error).message}`;
      log({ level: 'warn', code: 'MEMBERS_FILE', message });
    }
  }, LOOK_EVERY_MS);
  void node.stopping.then(() => clearInterval(timer));
}

/** The members as the validator knew them last. Undefined if it has never run, or if a power loss has cut the file off. */
export function notedMembers(home: string): readonly NodeMember[] | undefined {
  const file = membersFile(home);
  if (!existsSync(file)) return undefined;
  try {
    return JSON.parse(readFileSync(file, 'utf8'));
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

import { existsSync } from 'node:fs';
import { UsageError } from '../../common/errors.ts';
import { homePaths } from '../../disk/home-layout.ts';

/** Throws `HOME_MISSING`. */
export function requireHome(home: string): void {
  const { keystore, genesis, config } = homePaths(home);
  if ([keystore, genesis, config].some((file) => existsSync(file))) return;
  throw new UsageError('HOME_MISSING', `${home} is not the home of a validator: make one with pq init.`, { home });
}

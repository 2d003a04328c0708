import { filesIn } from '../../src/disk/folders.ts';
import { HOME_PARTS, partOfFile } from '../../src/home/manifest.ts';
import { readStoreOf } from '../../src/member/stored/stored-values.ts';
import { metaKey } from '../../src/store/keys.ts';

/** The files of a home, and the names in its store, that belong to no part. Nobody has decided whether they travel. */
export async function unlistedIn(home) {
  const listed = HOME_PARTS.flatMap(({ storeNames = [] }) => storeNames);
  const names = await readStoreOf(home, ({ bytes }) =>
    Array.from(bytes.range(metaKey(''), metaKey('\uffff')), ([key]) => key.toString('utf8', 1)),
  );
  return [
    ...filesIn(home).filter((file) => partOfFile(file) === undefined),
    ...names.filter((name) => listed.filter((each) => `${name}/`.startsWith(`${each}/`)).length !== 1),
  ];
}

import { homePaths } from '../../../disk/home-layout.ts';
import { parseJson } from '../../../json.ts';
import { damagedAmong, pathsIn } from '../../home/damage.ts';
import { contentOf } from '../policies/json-files.ts';

export async function checkForestFiles(home: string): Promise<string[]> {
  const { forests, givenForests } = homePaths(home);
  return damagedAmong(
    [forests, givenForests].flatMap((folder) => pathsIn(folder, /\.(?:own|peer|json)$/)),
    (bytes, path) => (path.endsWith('.json') ? parseJson(bytes.toString()) : contentOf(bytes)),
    'The validator trains or fetches this forest again, if it still has its table for learn. Check the disk.',
  );
}

import { testHeldRelease } from './held-release.ts';

testHeldRelease('0.11.0', 'd8fbcff1');

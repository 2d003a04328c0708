import { testHeldRelease } from './held-release.ts';

testHeldRelease('0.9.0', '74723809');

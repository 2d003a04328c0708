import { testHeldRelease } from './held-release.ts';

testHeldRelease('0.12.0', '186db699');

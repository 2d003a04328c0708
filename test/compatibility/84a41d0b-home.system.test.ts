import { testHeldRelease } from './held-release.ts';

testHeldRelease('0.7.0', '84a41d0b');

import { testHeldRelease } from './held-release.ts';

testHeldRelease('0.8.0', '82788192');

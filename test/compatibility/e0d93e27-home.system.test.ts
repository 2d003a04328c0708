import { testHeldRelease } from './held-release.ts';

testHeldRelease('0.13.0', 'e0d93e27');

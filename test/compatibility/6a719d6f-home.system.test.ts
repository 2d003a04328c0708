import { testReleasedHome } from './released-home.ts';

testReleasedHome('0.2.0', '6a719d6f');

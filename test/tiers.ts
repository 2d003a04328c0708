/**
 * The files of `npm run test:system`: tests with networks of validators, sockets, processes, browsers or packaging, and long runs.
 * All other test files belong to `npm test`, which must stay quick. Name a new system test `*.system.test.ts`;
 * the other patterns are for older files.
 */
export const SYSTEM_TESTS = [
  'test/**/*.system.test.ts',
  'test/agent/pool.test.ts',
  'test/api/{connections,page,page-browser,server,service}.test.ts',
  'test/cli/{commands,compose,devnet,epochs,operators,own,processes,retention}.test.ts',
  'test/cli/commands/{bench,learn,model,store}.test.ts',
  'test/client/network.test.ts',
  'test/crash/crash.test.ts',
  'test/docs/{api,docstrings,formal-model}.test.ts',
  'test/{examples,faults,package}/*.test.ts',
  // test-network.test.ts is the one real network of `npm test`.
  'test/library/{bad-models,browser,connect,dying-node,epochs,learning,pooled,start-node}.test.ts',
  'test/node/{behaviour,check-store,devnet,home,learning,model-problem,network,strangers,trouble}.test.ts',
  'test/node/history/{bodies,history}.test.ts',
  'test/qzmq/{client,committee,hostile,sniffer,strangers,transport}.test.ts',
  'test/store/crash.test.ts',
  'test/verify/browser.test.ts',
  // Long runs: every scenario of the simulator, every row of the benchmark, and a store that fills a real disk.
  'test/sim/simulation.test.ts',
  'test/bench/wasm.test.ts',
  'test/store/store.test.ts',
];

/**
 * The longest system and deployment files. They start first and in this order, so that all workers end at about the same time.
 * Fewer of them run at once than of the others, so list a file here if it needs much CPU time. `.ci/run` prints the slowest files.
 */
export const LONGEST_FILES = [
  'test/deploy/rolling-upgrade.deploy.test.ts',
  'test/package/package.test.ts',
  'test/cli/devnet.test.ts',
  'test/operations/founders.system.test.ts',
  'test/cli/propose-reviews.system.test.ts',
  'test/cli/main-job.system.test.ts',
  'test/deploy/image.deploy.test.ts',
  'test/sim/simulation.test.ts',
  'test/deploy/signer.deploy.test.ts',
  'test/examples/examples.test.ts',
  'test/crash/crash.test.ts',
  'test/cli/operators.test.ts',
  'test/cli/epochs.test.ts',
  'test/forests/network.system.test.ts',
  'test/compatibility/4606d6c0-homes.system.test.ts',
  'test/docs/tutorial.system.test.ts',
  'test/api/page-reviews.system.test.ts',
  'test/sim/snapshots.system.test.ts',
  'test/faults/learning.test.ts',
  'test/library/ways-to-start.system.test.ts',
  'test/api/page-browser.test.ts',
  'test/store/store.test.ts',
  'test/faults/faults.test.ts',
  'test/deploy/monitoring.deploy.test.ts',
  'test/cli/commands.test.ts',
];

import { accepted, boolean, fileKey, int, type KeySection, long, text } from '../key.ts';

const ONE_LOOP = 'Quoll uses a single event loop instead of these threads';
const NO_CACHE = 'responses are written directly from the tree, without a cache';
const NO_CLEANER = 'watches of closed connections are removed immediately';
const NO_JVM = 'Quoll does not run on a JVM';
const OWN_LOG = 'Quoll logs to standard error: see quoll.logLevel and quoll.logFormat';

export const machine: KeySection = {
  title: 'Threads, caches and the JVM',
  keys: [
    accepted(
      'nio.numSelectorThreads',
      int(0),
      null,
      'Threads that read and write client connections.',
      ONE_LOOP,
      { defaultNote: 'ZooKeeper: √(cores / 2), at least 1' },
    ),
    accepted('nio.numWorkerThreads', int(0), null, 'Threads that decode requests.', ONE_LOOP, {
      defaultNote: 'ZooKeeper: 2 × cores',
    }),
    accepted(
      'nio.directBufferBytes',
      int(0, 'bytes'),
      '65536',
      'Direct buffer size per I/O thread.',
      ONE_LOOP,
    ),
    accepted(
      'nio.shutdownTimeout',
      int(0, 'ms'),
      '5000',
      'Shutdown timeout of the worker threads.',
      ONE_LOOP,
    ),
    accepted(
      'netty.advancedFlowControl.enabled',
      boolean,
      'false',
      'Applies backpressure to slow clients.',
      'Quoll always stops reading from a client that does not read its responses',
    ),
    accepted(
      'commitProcessor.numWorkerThreads',
      int(0),
      null,
      'Threads that process requests.',
      ONE_LOOP,
      { defaultNote: 'ZooKeeper: cores' },
    ),
    accepted(
      'commitProcessor.maxReadBatchSize',
      int(-1),
      '-1',
      'Maximum consecutive reads.',
      ONE_LOOP,
    ),
    accepted(
      'commitProcessor.maxCommitBatchSize',
      int(0),
      '1',
      'Maximum consecutive commits.',
      ONE_LOOP,
    ),
    accepted(
      'commitProcessor.shutdownTimeout',
      long(0, 'ms'),
      '5000',
      'Shutdown timeout of the worker threads.',
      ONE_LOOP,
    ),
    accepted(
      'maxResponseCacheSize',
      int(-1),
      '400',
      'Size of the getData response cache.',
      NO_CACHE,
    ),
    accepted(
      'maxGetChildrenResponseCacheSize',
      int(-1),
      '400',
      'Size of the getChildren response cache.',
      NO_CACHE,
    ),
    accepted(
      'watchManagerName',
      text,
      'org.apache.zookeeper.server.watch.WatchManager',
      'Java class that manages watches.',
      'one watch table handles all watch types, including persistent watches',
    ),
    accepted('watcherCleanThreadsNum', int(1), '2', 'Threads that remove watches.', NO_CLEANER),
    accepted(
      'watcherCleanThreshold',
      int(1),
      '1000',
      'Number of dead watchers that triggers a cleanup.',
      NO_CLEANER,
    ),
    accepted(
      'watcherCleanIntervalInSeconds',
      int(1, 's'),
      '600',
      'Interval between watcher cleanups.',
      NO_CLEANER,
    ),
    accepted(
      'maxInProcessingDeadWatchers',
      int(-1),
      '-1',
      'Maximum dead watchers awaiting cleanup.',
      NO_CLEANER,
    ),
    accepted('bitHashCacheSize', int(0), '10', 'Cache size of the watch manager.', NO_CLEANER),
    accepted('root.logger', text, null, 'Java logging setting.', OWN_LOG),
    accepted('console.threshold', text, null, 'Java logging setting.', OWN_LOG),
    accepted('log.<x>', text, null, 'Java logging setting.', OWN_LOG),
    accepted('jmx.<x>', text, null, 'JMX setting.', NO_JVM),
    accepted(
      'jvm.pause.monitor',
      boolean,
      'false',
      'Enables the JVM pause monitor.',
      NO_JVM,
      fileKey,
    ),
    accepted(
      'jvm.pause.info-threshold.ms',
      long(0, 'ms'),
      '1000',
      'Pause duration logged at info level.',
      NO_JVM,
      fileKey,
    ),
    accepted(
      'jvm.pause.warn-threshold.ms',
      long(0, 'ms'),
      '10000',
      'Pause duration logged as a warning.',
      NO_JVM,
      fileKey,
    ),
    accepted(
      'jvm.pause.sleep.time.ms',
      long(0, 'ms'),
      '500',
      'Sampling interval of the pause monitor.',
      NO_JVM,
      fileKey,
    ),
  ],
};

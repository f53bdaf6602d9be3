import { CANNOT_CONNECT, type Entries, type OwnEntry, UNAFFECTED } from '../problem.ts';

const REPLACE = 'docs/operating/recovery.md#replace-a-lost-disk';
const GROW = 'docs/operating/reconfigure.md#grow-a-standalone-server-into-an-ensemble';
const CANCEL = 'docs/migrating/from-zookeeper.md#cancel-a-take-over';
const ZOOKEEPER_RUNS = 'docs/migrating/from-zookeeper.md#if-zookeeper-keeps-running';
const INTERRUPTED = 'docs/migrating/go-back.md#if-the-run-is-interrupted';
const RESTART_TIME = 'docs/internals/server.md#shutdown-and-restart-time';
const DOES_NOT_START = { severity: 'error', clients: CANNOT_CONNECT } as const;
const WAITS = { severity: 'warning', clients: CANNOT_CONNECT } as const;

export const STARTUP: Entries = {
  starting: { causes: 'The process has just started.' },
  recovering: { causes: 'The server is reading its data directory.', see: [RESTART_TIME] },
  stopping: { causes: 'The server is shutting down, usually after a signal.', see: [RESTART_TIME] },
  'server-failed': {
    ...DOES_NOT_START,
    title: 'the server has exited with an error',
    steps: [
      'Fix what the field `error` names, and start the server again. The exit code gives the kind of error.',
      'Report an unexpected error as a bug.',
    ],
    causes: 'An I/O error, an unusable data directory or port, or a bug.',
    logs: ['server failed', 'unexpected error, exiting'],
    see: ['docs/operating/troubleshooting.md#exit-codes'],
  } satisfies OwnEntry,
  'configuration-warning': {
    severity: 'warning',
    title: 'a setting is ignored or doubtful',
    steps: [
      'Correct what the fields `key` and `detail` name, and restart the server. `quoll config` checks the result.',
    ],
    clients: 'That depends on the setting.',
    causes: 'A key is unknown, has no effect in Quoll, or has different values in two places.',
    logs: ['configuration'],
    see: ['docs/reference/configuration.md'],
  } satisfies OwnEntry,
  bootstrapping: {
    steps: ['Start the other servers.'],
    causes:
      'The server needs its peers in order to create (bootstrap) a new ensemble or to join one. It is empty, or has restored, imported or recovered data.',
    logs: ['empty data directory: waiting for peers to bootstrap'],
  },
  'bootstrap-blocked': {
    steps: [
      'For unreachable voters, check DNS, ports and firewalls.',
      'If the peers differ, make their groups, weights and quorum sizes match too.',
      'If the initial data cannot be chosen, read the field `reason`. After a restore, restore the same backup on every voter. In a take-over, do what the reason says. If the highest epoch lacks the highest zxid, ZooKeeper was stopped while it synchronized: cancel the take-over, let ZooKeeper elect a leader, and take over again.',
    ],
    causes:
      "Bootstrap needs all voters, and their configuration files must describe the same ensemble. If the ensemble is to start from existing data (a take-over of ZooKeeper's data, an import or a restore), that data may be missing, or differ between voters.",
    logs: [
      'bootstrap is waiting for unreachable servers',
      'bootstrap blocked: peers have different server lines, groups, weights or quorum sizes',
      'bootstrap blocked: cannot choose the initial data',
    ],
    see: [
      'docs/reference/deployment.md#bootstrap-an-ensemble',
      'docs/operating/backup.md#restore-a-backup',
      CANCEL,
    ],
  },
  'awaiting-admission': {
    steps: ['If this lasts, check the conditions for replacing a server.'],
    causes:
      "The server's data directory is empty, but the ensemble already has a voter with this server's id.",
    logs: ['empty data directory: waiting for the leader to admit this server'],
    see: [REPLACE],
  },
  'awaiting-empty-voters': {
    causes:
      'After `quoll recover`, or to grow from one server, this server must first see that the other voters are not an ensemble already. They then copy its data.',
  },
  'awaiting-first-snapshot': {
    ...WAITS,
    title: "the server waits for the ensemble's initial data",
    steps: [
      'Start the voter that has the data.',
      "If its disk is lost, repeat the restore. If the data came from a take-over instead, `quoll import` ZooKeeper's files on every voter.",
    ],
    causes:
      'The ensemble was created from data that only one voter has, and that voter became unreachable before this server had copied the data.',
    logs: ['waiting for the first snapshot from a peer'],
    see: ['docs/migrating/import-and-export.md'],
  } satisfies OwnEntry,
  'loopback-address': {
    clients: 'They cannot use this server if it reaches no quorum.',
    causes:
      "The quorum port listens only on loopback, while other voters are on other machines. Debian's `/etc/hosts` gives a machine's own name such an address.",
  },
  'cannot-listen': {
    severity: 'error',
    title: 'the server cannot listen on an address of its server line',
    steps: [
      'Waiting for the host name is normal while a pod starts. If an IP address arrives late at boot, raise `electionPortBindRetry`.',
      'Otherwise free the port, correct the server line, or set `quorumListenOnAllIPs=true`.',
      'If the message says `retrying`, no restart is needed once the port is free.',
    ],
    clients: 'They cannot use this server if its peers cannot reach it.',
    causes:
      'The port is in use, the host name does not resolve, or the address belongs to another machine. This also applies to an additional address in the line, and to one that a `reconfig` has set.',
    logs: [
      "waiting for this server's host name to resolve to a local address",
      'waiting for this machine to get the address in its server line',
      "cannot listen on an address of this server's line",
      'cannot listen on the quorum port',
      'cannot listen on the quorum port, so old servers cannot find this one',
    ],
  } satisfies OwnEntry,
  'wrong-identity': {
    ...DOES_NOT_START,
    title: "the data directory does not match the server's id",
    steps: [
      'Check `myid`, and that the server has its own volume.',
      'If the directory was copied, and `quoll status` shows that its original serves, move the copy away and start with a directory that holds only `myid`. If the disk was lost, run `quoll replace ID` against a running member, and start this server again.',
    ],
    causes: '`myid` is wrong, the directory was copied, or the disk was lost.',
    logs: ['the ensemble knows it under another identity', 'data directory belongs to server'],
    see: [REPLACE],
  } satisfies OwnEntry,
  'standalone-data': {
    ...WAITS,
    title: 'a standalone or rescued server cannot grow into an ensemble yet',
    steps: [
      'If the server waits for its peers, start the new servers with data directories that hold only `myid`. It needs all of them unless it has the lowest id, and a quorum with servers that never ran standalone.',
      'If several servers have data, compare their last transactions and znode counts with `quoll restore DIR --dry-run`. Stop the servers whose data you give up, and move `quoll` out of their `dataDir` and `dataLogDir` to a new name.',
    ],
    causes: 'Too few of the new servers are running, or its peers already have other data.',
    logs: [
      'standalone or rescued data: waiting for peers with empty data directories',
      'data directory belongs to a standalone server',
    ],
    see: [GROW],
  } satisfies OwnEntry,
  'missing-server-lines': {
    severity: 'error',
    title: 'a member was started without the server lines of its ensemble',
    steps: [
      'Put the server lines back into the configuration file. To shrink the ensemble to this server instead, give it only its own line and `quoll.applyServerLines=always`.',
    ],
    clients:
      'A server without server lines exits. One with a single line serves them while it reaches a quorum of its ensemble.',
    causes: 'The configuration is that of a standalone server, but the data is that of a member.',
    logs: [
      'data directory belongs to an ensemble with voters',
      'standalone configuration with the data of an ensemble: starting as a member until the voters agree to shrink to one',
    ],
    see: ['docs/operating/reconfigure.md#shrink-an-ensemble'],
  } satisfies OwnEntry,
  'membership-mismatch': {
    clients: UNAFFECTED,
    causes:
      "Edited server lines have not been applied, because the voters' configuration files disagree or a server is missing.",
    alerts: ['QuollMembershipMismatch'],
    logs: ['the server lines still differ from the membership'],
    see: ['docs/operating/reconfigure.md#edit-the-server-lines'],
  },
  'removed-voter': {
    clients: 'No change, but the ensemble has fewer voters than running servers.',
    causes:
      "A removed server keeps its own line, which it needs in order to start, and follows the leader like an observer. An operator for Kubernetes that reads that line, such as Pravega's, does not add the server again after it has scaled down and up with the same volumes.",
    see: ['docs/operating/reconfigure.md#add-a-server'],
  },
  'outdated-server-lines': {
    severity: 'warning',
    title: 'the configuration file does not list the current voters',
    steps: [
      'Copy the server lines from `/zookeeper/config` into the file. To change the voters instead, run `reconfig`.',
    ],
    clients: UNAFFECTED,
    causes:
      'The file was edited without a `reconfig`. Or it was not updated after a `reconfig`, as when the file or its directory is read-only.',
    logs: [
      'the server lines differ from the current voters',
      'cannot update the server lines after reconfig',
    ],
    see: ['docs/operating/reconfigure.md#use-reconfig'],
  } satisfies OwnEntry,
  'version-too-old': {
    ...DOES_NOT_START,
    title: 'this version of Quoll is too old for the data',
    steps: ['Upgrade this server.'],
    causes: 'The ensemble or the snapshot needs a newer version.',
    logs: ['this replica is too old', 'this version of Quoll cannot decode it'],
    see: ['docs/operating/upgrade.md'],
  } satisfies OwnEntry,
  'feature-level-above-max': {
    severity: 'warning',
    title: 'quoll.maxFeatureLevel has no effect',
    steps: [
      'Remove the key. A downgrade to a version without this level needs an export or a backup.',
    ],
    clients: UNAFFECTED,
    causes: 'The key is below 6, the level that every leader begins with.',
    logs: ['the feature level is already above quoll.maxFeatureLevel'],
    see: ['docs/operating/upgrade.md#downgrade'],
  } satisfies OwnEntry,
  'unloaded-data': {
    ...DOES_NOT_START,
    title: 'the server does not start with an empty tree beside other data',
    steps: [
      'Correct the setting or the mount. The message names a file and the likely cause.',
      "In an ensemble, ZooKeeper 3.4.11 swaps `dataDir` and `dataLogDir` by a bug. To take over its data, exchange them in Quoll's configuration, and copy `myid` to the new `dataDir`.",
      "If `dataDir` holds ZooKeeper's files, migrate the data.",
    ],
    causes:
      '`dataDir` has no data that the server can open, but `dataDir` or `dataLogDir` holds other data of Quoll or ZooKeeper. The two directories may be swapped, a volume may not be mounted, or a setting may name `quoll` or `version-2` instead of its parent.',
    logs: [
      'found a ZooKeeper data file and no Quoll data',
      'that would not be loaded',
      'but no superblock',
    ],
    see: ['docs/migrating/from-zookeeper.md'],
  } satisfies OwnEntry,
  'temporary-volume': {
    steps: ['Copy the directory out of the stopped container, and mount the copy in its place.'],
    clients: 'No change until the container is removed.',
    causes: 'A volume is missing, or mounted at the wrong path.',
    logs: [
      'the transaction log is not on a persistent volume',
      'the data is not on a persistent volume',
    ],
    see: ['docs/operating/docker.md#volumes'],
  },
  'stray-data': {
    severity: 'warning',
    title: 'the directories hold data that the server does not use',
    steps: [
      'Check `dataDir` and `dataLogDir`, because the stray data may be the data that you want.',
      'If `quoll log` on both directories shows that it is outdated, move it away.',
      'A snapshot that you put into `version-2` has no effect. To return to a backup, use `quoll restore`.',
    ],
    clients: 'No change, if the server has opened the right data.',
    causes:
      'The server has opened its own data, but its directories also hold the data files in the field `files`.',
    logs: ['ignoring stray data in dataDir or dataLogDir'],
  } satisfies OwnEntry,
};

export const MIGRATION: Entries = {
  'handing-back': {
    causes:
      'An operator has run `quoll hand-back`. The server has stopped its replica, and exports its data or waits for the other participants.',
    see: [INTERRUPTED],
  },
  'hand-back-abandoned': {
    severity: 'warning',
    title: 'a hand-back to ZooKeeper was given up, and Quoll serves again',
    steps: ['Fix what the field `reason` names, and run `quoll hand-back` again.'],
    clients: 'Clients see a disconnect, as in a restart of all servers. No write is lost.',
    causes:
      'A member failed, did not answer or could not export, the exports differed, or an operator cancelled the run.',
    logs: ['hand-back: abandoned'],
    see: [INTERRUPTED],
  } satisfies OwnEntry,
  'export-not-installed': {
    ...DOES_NOT_START,
    title: 'a hand-back is complete, but this server could not install its export',
    steps: [
      'Fix what the field `error` names. Then run `quoll install-export` with `--from` the directory `quoll/hand-back` in `dataDir`, and start ZooKeeper.',
    ],
    causes: "ZooKeeper's directory was full or not writable, or its disk has failed.",
    logs: ['hand-back: cannot install the export'],
    see: ['docs/migrating/import-and-export.md#quoll-install-export'],
  } satisfies OwnEntry,
  'zookeeper-running': {
    ...DOES_NOT_START,
    title: 'ZooKeeper still runs on these directories',
    steps: [
      'Stop ZooKeeper, or use `--preload`. If the message names a file, `fuser -v FILE` on the host shows which process has it open.',
      'A preloaded server that waits after `quoll cutover` needs no action, and takes over when ZooKeeper stops.',
    ],
    causes: "Another process listens on the client port, or has ZooKeeper's log open.",
    logs: ['ZooKeeper seems to be running', "waiting for another process to close ZooKeeper's log"],
    see: [ZOOKEEPER_RUNS],
  } satisfies OwnEntry,
  'take-over-refused': {
    ...DOES_NOT_START,
    title: "the server cannot take over ZooKeeper's files",
    steps: [
      "If the transaction log is missing, check `dataLogDir` and its mount. ZooKeeper's container image keeps the log in a separate volume, `/datalog`.",
      'If the take-over would fail, start ZooKeeper again, and fix the certificates or credentials that the message names.',
      'If a minority of the voters has a corrupt file or a digest mismatch, move their `version-2` directories away and start Quoll again. They then fetch the data from the others.',
      'If a standalone server or every voter has a digest mismatch, of which ZooKeeper only warns, accept the data with `--ignore-digest` in the preflight and the take-over.',
      "If another server already belongs to an ensemble, the take-over was completed without this server's data. Check its last writes with `quoll log`, and move its `version-2` directories away, so that it can join.",
      'If the server has found both Quoll data and unfenced files, ZooKeeper may have run after Quoll. Compare both as the message says, and move the outdated data away.',
    ],
    causes: "ZooKeeper's files are incomplete or outdated, or a handshake fails.",
    logs: [
      "ZooKeeper's transaction log is missing",
      'the take-over would fail',
      'found both Quoll data and unfenced ZooKeeper files',
    ],
    see: [CANCEL, 'docs/migrating/import-and-export.md#verification-and-errors'],
  } satisfies OwnEntry,
  'zookeeper-has-run': {
    steps: [
      "Run the `quoll log` command that the error message gives, to list the writes in ZooKeeper's log. Then find the voter that has logged `creating the ensemble`, and note the `zxid` in that message. Quoll already has the writes up to that zxid. Quoll lacks the later writes, so repeat on Quoll any of them that you need.",
      "On every voter, remove `quoll/zookeeper-end` in `dataDir`. Removing that file clears the error, and stops Quoll from checking ZooKeeper's log. If clients have written to ZooKeeper, the voter has exited with code 3, and refuses to start until then.",
    ],
    clients:
      "Clients of ZooKeeper and of Quoll see different data. A voter stops serving once it finds a client's write in ZooKeeper's log.",
    causes: "ZooKeeper's transaction log has grown since Quoll took over the data.",
    alerts: ['QuollZooKeeperStillRunning'],
    logs: [
      'ZooKeeper has run since the take-over',
      'split brain: ZooKeeper has logged client writes since the take-over',
    ],
    see: [ZOOKEEPER_RUNS],
  },
  'zookeeper-trees-differ': {
    severity: 'warning',
    title: 'the ZooKeeper servers had different data at the same zxid',
    steps: [
      'The field `counts` shows the tree of each voter. Quoll uses the tree that most voters have, so usually no action is needed.',
      'To see what another tree holds, run `quoll import` on the ZooKeeper files of its server, into a new directory. Serve that directory on another port, and compare the trees with `quoll diff`.',
    ],
    clients: 'Clients of a ZooKeeper server with another tree see different znodes than before.',
    causes:
      'A ZooKeeper server has lost a log file, or has synchronized incorrectly with a leader.',
    logs: [
      'the voters have different data at the same zxid: using the tree that most of them have',
    ],
    see: ['docs/internals/take-over.md#voters-with-different-trees'],
  } satisfies OwnEntry,
  'taken-over-data-unused': {
    clients: 'Their znodes are missing.',
    causes:
      'The server uses the sample configuration. If it finds the taken-over data before it has a tree, it exits with code 3 instead, unless `quoll.firstInstall` is set.',
    logs: ['refusing to start an empty tree'],
  },
  'zookeeper-unchecked': {
    severity: 'warning',
    title: 'the server cannot tell whether ZooKeeper is running',
    steps: [
      'Make sure yourself that all ZooKeeper servers are stopped, and cannot start again.',
      'The field `reason` says why the check failed.',
    ],
    clients: 'No change if ZooKeeper is stopped.',
    causes: "The server cannot read ZooKeeper's log, or see which processes have it open.",
    logs: ["cannot check ZooKeeper's log", "cannot check whether ZooKeeper's log is open"],
    see: [ZOOKEEPER_RUNS, 'docs/internals/take-over.md#the-check-for-a-running-zookeeper'],
  } satisfies OwnEntry,
  'no-zookeeper-data': {
    severity: 'warning',
    title: 'there is no ZooKeeper data to take over',
    steps: [
      "A voter needs no action if its peers have data, because it joins them. Otherwise correct `dataDir` or its mount. The server names any files of ZooKeeper that it finds nearby. Bitnami's volumes have them in `data/version-2`, so set `dataDir` to that `data`.",
      'To start an empty ensemble, leave out `quoll.takeOver`, or set `quoll.firstInstall=true` on every server for the first start only. A server ignores that key if it finds such files up to three levels below its directories.',
    ],
    clients:
      'They wait until a peer has data. A standalone server exits with code 3. A first installation starts with an empty tree.',
    causes: '`quoll.takeOver` is set, but `dataDir` and `dataLogDir` hold no ZooKeeper data.',
    logs: ['take-over: no ZooKeeper data found'],
  } satisfies OwnEntry,
  'take-over-warning': {
    severity: 'warning',
    title: 'something will be different after the take-over',
    steps: ['Read the field `what`, and follow the field `advice` if the line has one.'],
    clients: 'That depends on the warning.',
    causes:
      "The data uses something that this server's configuration does not allow, or is near a limit. Also, ZooKeeper's files no longer change after a take-over, so a backup of them gets no new writes.",
    logs: [
      'take-over warning',
      "backups of ZooKeeper's files will contain no writes after the take-over",
    ],
    see: ['docs/migrating/from-zookeeper.md#after-a-take-over'],
  } satisfies OwnEntry,
  'preload-incomplete': {
    severity: 'warning',
    title: 'preloading cannot shorten the pause as much as it should',
    steps: [
      'Before the cutover, fix what the field `reason` names, or free `neededBytes` of disk space.',
    ],
    clients: 'The pause at the take-over is longer.',
    causes:
      "The server cannot read ZooKeeper's files, or the volume has too little space for the snapshots of both servers.",
    logs: [
      "cannot follow ZooKeeper's files",
      'low disk space: the first snapshot will be written during the pause',
    ],
    see: ['docs/migrating/preloading.md'],
  } satisfies OwnEntry,
};

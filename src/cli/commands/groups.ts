import { type Command, Help } from 'commander';

/** The sections of `quoll --help`, by task. Every command must be in one. */
export const GROUPS: Readonly<Record<string, string>> = {
  'Run a server:': 'serve ensemble config certs',
  'Check health:': 'status explain members sessions top 4lw bench',
  'Restart and maintain:': 'safe-to-stop wait transfer-leadership shed pre-stop tenants',
  'Read znodes:': 'shell ls get exists stat watch tree find du diff',
  'Change znodes:': 'create set edit rm txn acl cp mv dump load lock',
  'Back up and inspect:': 'backup archive log check',
  'Recover:': 'undo replace recover restore resolve',
  'Migrate from and to ZooKeeper:':
    'preflight cutover cancel-take-over move-from-debian hand-back import export install-export',
  'Other commands:': 'version completion help',
};

export function groupCommands(program: Command): void {
  const rows = Object.entries(GROUPS).flatMap(([title, names]) =>
    names.split(' ').map((name) => ({ name, title })),
  );
  const rankOf = (command: Command): number =>
    rows.findIndex(({ name }) => name === command.name());
  program.configureHelp({
    visibleCommands(command: Command): Command[] {
      const visible = Help.prototype.visibleCommands.call(this, command);
      for (const one of visible) one.helpGroup(rows[rankOf(one)]?.title ?? 'Commands:');
      return visible.sort((a, b) => rankOf(a) - rankOf(b));
    },
    // By default, groups appear in the order in which their commands were registered.
    groupItems(_, visible, groupOf) {
      return new Help().groupItems(visible, visible, groupOf);
    },
  });
}
